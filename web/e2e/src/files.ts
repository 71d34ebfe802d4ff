// File requests for tests, made without the SDK.

import type { FileInfo } from '@hubbub/sdk';
import { Api, type Person } from './api';

export class FileClient {
  constructor(
    readonly url: string,
    private readonly user: Person | null,
  ) {}

  request(method: string, path: string, body?: Buffer | string, headers: Record<string, string> = {}): Promise<Response> {
    const tus = { 'tus-resumable': '1.0.0', ...(method === 'PATCH' && { 'content-type': 'application/offset+octet-stream' }) };
    return fetch(this.url + path, {
      method,
      body: body as BodyInit | undefined,
      headers: { ...tus, ...(this.user && { authorization: `Bearer ${this.user.access}` }), ...headers },
    });
  }

  async status(...request: Parameters<FileClient['request']>): Promise<number> {
    const response = await this.request(...request);
    await response.arrayBuffer();
    return response.status;
  }

  async json<T>(...request: Parameters<FileClient['request']>): Promise<T> {
    const response = await this.request(...request);
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return (await response.json()) as T;
  }

  upload(room: string, name: string, content: Buffer | string, type = 'application/octet-stream'): Promise<FileInfo> {
    return this.json('POST', `/v1/rooms/${room}/files?name=${encodeURIComponent(name)}`, content, { 'content-type': type });
  }

  /** Creates a tus upload and returns the file id. */
  async create(room: string, length: number): Promise<string> {
    const response = await this.request('POST', '/v1/uploads', undefined, creation(room, length));
    if (response.status !== 201) throw new Error(`${response.status} ${await response.text()}`);
    return response.headers.get('location')!.replace('uploads/', '');
  }

  info(id: string): Promise<FileInfo> {
    return this.json('GET', `/v1/files/${id}`);
  }

  /** Returns the message's seq. */
  async post(room: string, { attachment }: FileInfo): Promise<number> {
    return (
      await new Api(this.url).ask<{ seq: number }>('POST', `/v1/rooms/${room}/messages`, this.user, { text: '', attachments: [attachment] })
    ).seq;
  }

  /** Follows a signed link without a token. */
  async download(link: string, range?: string): Promise<Buffer> {
    const response = await fetch(this.url + link, { headers: range ? { range: `bytes=${range}` } : {} });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return Buffer.from(await response.arrayBuffer());
  }
}

export const creation = (room: string, length: number): Record<string, string> => ({
  'upload-length': String(length),
  'upload-metadata': `room ${btoa(room)},filename ${btoa('data.bin')}`,
});
