// A raw WebSocket at any protocol level that records every frame, and closes when the test ends.

import { once } from 'node:events';
import { NIL, type ServerEvent } from '@hubbub/sdk';
import { expect, onTestFinished } from 'vitest';
import { until } from '../../src/notified';

type Frames = { [Frame in ServerEvent as keyof Frame]: Frame[keyof Frame] };

export class Peer {
  readonly frames: Partial<Frames>[] = [];
  /** Resolves with the close code. */
  readonly closed: Promise<number>;
  private readonly pending = new Map<number, (outcome: string) => void>();
  private nextId = 1;

  private constructor(private readonly socket: WebSocket) {
    socket.addEventListener('message', ({ data }) => this.onFrame(JSON.parse(String(data)) as Partial<Frames>));
    this.closed = new Promise((resolve) => socket.addEventListener('close', ({ code }) => resolve(code)));
  }

  /** With a token it also signs in. */
  static async open(url: string, token?: string, level: number = 4): Promise<Peer> {
    const socket = new WebSocket(`${url.replace('http', 'ws')}/v1/ws?level=${level}`, 'hubbub.v1.json');
    onTestFinished(() => socket.close());
    const peer = new Peer(socket);
    await once(socket, 'open');
    if (token === undefined) return peer;
    peer.send({ hello: { token, device: NIL } });
    await until(() => expect(peer.all('ready')).toHaveLength(1));
    return peer;
  }

  send(frame: object): void {
    this.socket.send(JSON.stringify(frame));
  }

  /** Resolves with the error code, or else with the type of the response. */
  request(type: string, body: object = {}): Promise<string> {
    const id = this.nextId++;
    return new Promise((resolve) => {
      this.pending.set(id, resolve);
      this.send({ [type]: { id, ...body } });
    });
  }

  /** Resolves when the server has processed the list. */
  async show(...rooms: string[]): Promise<void> {
    this.send({ show: { rooms } });
    await this.request('ping');
  }

  all<Type extends keyof Frames>(type: Type): Frames[Type][] {
    return this.frames.flatMap((frame) => (frame[type] === undefined ? [] : [frame[type] as Frames[Type]]));
  }

  /** The seq of every live event, batched or not. */
  get seqs(): number[] {
    return this.frames.flatMap(({ event, events }) => (event ? [event] : (events?.events ?? []))).map(({ seq }) => seq);
  }

  close(): void {
    this.socket.close();
  }

  private onFrame(frame: Partial<Frames>): void {
    this.frames.push(frame);
    const [type, { id = 0, code }] = Object.entries(frame)[0] as [string, { id?: number; code?: string }];
    // An error that refuses the whole connection has no request id.
    this.pending.get(id === 0 && type === 'error' ? this.nextId - 1 : id)?.(code ?? type);
  }
}
