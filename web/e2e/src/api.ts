// People and rooms to look at, made over REST: what a test needs before it begins.

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { uuidv7 } from '@hubbub/sdk';
import { withSetupCode } from './setup-link';

export interface Person { name: string; display: string; password: string; id: string; access: string }

const ATTEMPTS_MAX = 20;

let count = 0;

/** A node on a slow machine sheds concurrent requests. Every other refusal is returned at once. */
async function fetchDespiteOverload(url: string, request: RequestInit): Promise<Response> {
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(url, request);
    const isOverloaded = response.status === 503 && (await response.clone().text()).includes('node is overloaded');
    if (!isOverloaded || attempt === ATTEMPTS_MAX) return response;
    await sleep(Number(response.headers.get('retry-after')) * 1000); // poll: the delay that the node asks for
  }
}

export class Api {
  constructor(private readonly url: string) {}

  /** A node's first person is its administrator, unless it has an API key or an issuer. */
  async person(display: string): Promise<Person> {
    const name = `x${display.toLowerCase().replace(/[^a-z]/g, '').slice(0, 24)}${++count}`;
    const password = `canary-q7x of ${name}`;
    const tokens = await withSetupCode(this.url, (invite) =>
      this.ask<{ user: string; access: string }>('POST', '/v1/auth/signup', null, { name, display, password, invite, device: randomUUID(), label: 'a test' }));
    return { name, display, password, id: tokens.user, access: tokens.access };
  }

  async room(owner: Person, kind: 'direct' | 'group' | 'channel' | 'workspace', settings: object, members: Person[]): Promise<string> {
    const landed = await this.ask<{ room: string }>('POST', '/v1/rooms', owner, { ...(kind === 'direct' ? {} : { room: uuidv7() }), kind, settings, members: members.map((person) => person.id) });
    return landed.room;
  }

  async post(by: Person, room: string, text: string, reply?: number): Promise<{ seq: number; ordinal: number }> {
    return this.ask('POST', `/v1/rooms/${room}/messages`, by, reply ? { text, reply } : { text });
  }

  async texts(by: Person, room: string): Promise<string[]> {
    const page = await this.ask<{ events: { body: { message?: { text: string } } | 'erased' }[] }>('GET', `/v1/rooms/${room}/messages?limit=200`, by);
    return page.events.flatMap(({ body }) => (body !== 'erased' && body.message ? [body.message.text] : []));
  }

  async ask<T>(method: string, path: string, by: Person | null, body?: unknown): Promise<T> {
    const request = {
      method,
      headers: { ...(by ? { authorization: `Bearer ${by.access}` } : {}), 'idempotency-key': uuidv7(), ...(body ? { 'content-type': 'application/json' } : {}) },
      ...(body ? { body: JSON.stringify(body) } : {}),
    };
    const answer = await fetchDespiteOverload(this.url + path, request);
    if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${await answer.text()}`);
    return (answer.status === 204 ? undefined : await answer.json()) as T;
  }
}
