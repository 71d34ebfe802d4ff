// A tenant: a workspace and an API key that is limited to it.

import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { uuidv7 } from '@hubbub/sdk';
import { expect, onTestFinished } from 'vitest';
import { WAIT_MS } from '../../../deadlines';
import type { HubbubNode } from '../../src/node';
import { until } from '../../src/notified';
import { Actor } from './actor';

export const TENANT_SCOPES = 'users,tokens,rooms,messages,moderation,privacy';

export const createKey = (node: HubbubNode, ...flags: string[]): Actor =>
  new Actor(node.url, { access: node.command(['apikey', 'create', ...flags]).trim() });

/** Creates or updates a user through the key, and signs them in. */
export async function appUser(key: Actor, externalId: string, fields: object = {}): Promise<Actor> {
  const { id } = await key.ask<{ id: string }>('POST /server/users', { external_id: externalId, ...fields });
  return new Actor(key.url, { id, access: (await key.ask<{ access: string }>(`POST /server/users/${id}/tokens`, {})).access });
}

export async function appRoom(key: Actor, externalId: string, members: Actor[] = [], fields: object = {}): Promise<string> {
  const body = { external_id: externalId, members: members.map(({ id }) => id), ...fields };
  return (await key.ask<{ id: string }>('POST /server/rooms', body)).id;
}

export const appWorkspace = (key: Actor, name: string, members: Actor[] = []): Promise<string> =>
  appRoom(key, name, members, { kind: 'workspace', settings: { name } });

export async function createTenant(node: HubbubNode, root: Actor, name: string): Promise<{ workspace: string; key: Actor }> {
  const workspace = await appWorkspace(root, name);
  return { workspace, key: createKey(node, name, '--workspace', name, '--scopes', TENANT_SCOPES) };
}

export interface Reply {
  status: number;
  text: string;
}

/** Like `Actor.ask`, with further headers. It does not throw. */
export async function send(by: Actor, route: string, body?: unknown, headers: Record<string, string> = {}): Promise<Reply> {
  const [method, path] = route.split(' ');
  const response = await fetch(`${by.url}/v1${path}`, {
    method,
    headers: { authorization: `Bearer ${by.access}`, 'content-type': 'application/json', ...headers },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  return { status: response.status, text: await response.text() };
}

/** The `reason` of a refusal, or else its `code`, or `ok`. */
export function outcome({ status, text }: Reply): string {
  const problem = (status < 400 ? { code: 'ok' } : JSON.parse(text)) as { code: string; reason?: string };
  return problem.reason ?? problem.code;
}

type Frame = Record<string, { id?: number; code?: string; reason?: string }>;

/** A WebSocket that sends any request, and closes when the test ends. */
export class RequestSocket {
  readonly received: Frame[] = [];
  private lastId = 0;

  private constructor(private readonly socket: WebSocket) {
    socket.addEventListener('message', ({ data }) => this.received.push(JSON.parse(String(data)) as Frame));
  }

  static async open({ url, access }: Actor): Promise<RequestSocket> {
    const raw = new WebSocket(`${url.replace('http', 'ws')}/v1/ws?level=4`, 'hubbub.v1.json');
    onTestFinished(() => raw.close());
    const socket = new RequestSocket(raw);
    await once(raw, 'open');
    socket.tell('hello', { token: access, device: randomUUID() });
    await until(() => expect(socket.received.some(({ ready }) => ready)).toBe(true));
    return socket;
  }

  tell(name: string, fields: object): void {
    this.socket.send(JSON.stringify({ [name]: fields }));
  }

  /** Returns the `reason` of a refusal, or else its `code`, or `ok`. */
  async request(name: string, fields: object): Promise<string> {
    const id = ++this.lastId;
    const response = () => this.received.find((frame) => Object.values(frame)[0]?.id === id);
    this.tell(name, { ...fields, id });
    while (!response()) await once(this.socket, 'message', { signal: AbortSignal.timeout(WAIT_MS) });
    const error = response()!.error;
    return error?.reason ?? error?.code ?? 'ok';
  }

  /** A request that appends an event to the room. */
  command(name: string, room: string, fields: object = {}): Promise<string> {
    return this.request(name, { room, cmid: uuidv7(), ...fields });
  }
}
