// A user or API key that makes REST requests. A route is a method and a path without `/v1`, such as `GET /me`.

import { randomUUID } from 'node:crypto';
import type { Landed, Profile, RoomState } from '@hubbub/sdk';
import { expect } from 'vitest';
import { Api, type Person } from '../../src/api';
import { FileClient } from '../../src/files';
import { until } from '../../src/notified';

export class Actor implements Person {
  readonly id: string;
  readonly name: string;
  readonly display: string;
  readonly password: string;
  readonly access: string;
  readonly files: FileClient;
  private readonly api: Api;

  constructor(
    readonly url: string,
    { id = '', name = '', display = '', password = '', access }: Partial<Person> & { access: string },
  ) {
    [this.id, this.name, this.display, this.password, this.access] = [id, name, display, password, access];
    this.files = new FileClient(url, this);
    this.api = new Api(url);
  }

  static async signUp(url: string, display: string): Promise<Actor> {
    return new Actor(url, await new Api(url).person(display));
  }

  /** Signs up one user for each name. */
  static several<Names extends string[]>(url: string, ...names: Names): Promise<{ [Index in keyof Names]: Actor }> {
    return Promise.all(names.map((name) => Actor.signUp(url, name))) as Promise<{ [Index in keyof Names]: Actor }>;
  }

  ask<T>(route: string, body?: object): Promise<T> {
    const [method, path] = route.split(' ');
    return this.api.ask(method!, `/v1${path}`, this.access ? this : null, body);
  }

  /** The HTTP status, with 200 for every success. */
  status(route: string, body?: object): Promise<number> {
    return this.ask(route, body).then(
      () => 200,
      (error: Error) => Number(/: (\d{3}) /.exec(error.message)?.[1]) || Promise.reject(error),
    );
  }

  /** The response as JSON text. */
  async read(path: string): Promise<string> {
    return JSON.stringify(await this.ask(`GET ${path}`));
  }

  create(kind: 'group' | 'channel' | 'workspace', members: Person[] = [], settings: object = {}): Promise<string> {
    return this.api.room(this, kind, { name: randomUUID(), ...settings }, members);
  }

  async direct(other: { id: string }): Promise<string> {
    return (await this.ask<Landed>('POST /rooms', { kind: 'direct', members: [other.id] })).room;
  }

  /** Returns the message's seq. */
  async post(room: string, text = 'hello', fields: object = {}): Promise<number> {
    return (await this.ask<Landed>(`POST /rooms/${room}/messages`, { text, ...fields })).seq;
  }

  texts(room: string): Promise<string[]> {
    return this.api.texts(this, room);
  }

  async rooms(): Promise<string[]> {
    return (await this.ask<{ rooms: RoomState[] }>('GET /rooms')).rooms.map(({ room }) => room);
  }

  setRole(room: string, user: Person, role: string): Promise<unknown> {
    return this.ask(`PUT /rooms/${room}/members/${user.id}`, { role });
  }

  sanction(scope: string, user: Person, kind: 'timeout' | 'ban', reason?: string): Promise<unknown> {
    return this.ask(`PUT /moderation/${scope}/sanctions/${user.id}`, { kind, reason, ...(kind === 'timeout' && { seconds: 600 }) });
  }

  /** Returns the report's id. */
  async report(room: string, seq: number, fields: object = {}): Promise<string> {
    return (await this.ask<{ id: string }>('POST /reports', { room, seq, category: 'spam', ...fields })).id;
  }

  async presenceOf(user: Person): Promise<string | undefined> {
    return (await this.ask<{ users: Profile[] }>(`GET /users?ids=${user.id}`)).users[0]?.status;
  }

  /** For an administrator. The key's `id` is the one that revokes it. */
  async apiKey(...scopes: string[]): Promise<Actor> {
    const { key, secret } = await this.ask<{ key: { id: string }; secret: string }>('POST /admin/api-keys', { name: 'test', scopes });
    return new Actor(this.url, { id: key.id, access: secret });
  }

  /** Waits until the assistant's account exists. */
  async assistant(): Promise<{ id: string }> {
    const info = () => this.ask<{ available: boolean; user: string }>('GET /assistant');
    await until(async () => expect(await info()).toMatchObject({ available: true }));
    return { id: (await info()).user };
  }
}

export const anonymous = (url: string): Actor => new Actor(url, { access: '' });

/** A workspace with one private channel. */
export async function team(owner: Actor, ...members: Person[]): Promise<{ workspace: string; channel: string }> {
  const workspace = await owner.create('workspace', members);
  return { workspace, channel: await owner.create('channel', members, { workspace }) };
}
