// A three-node cluster, and the backend that prepares users and rooms in it and reads its history.
// The backend uses plain `fetch`, so that the expected results do not depend on any SDK under test.

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BatchResult, BatchResults, Event, Page, Problem, RoomAccess, ServerRoom, ServerUser, Tokens } from '@hubbub/sdk';
import { hashSync } from 'bcryptjs';
import { SignJWT } from 'jose';
import { Group } from '../../src/group';
import { until } from '../../src/notified';

export interface User {
  id: string;
  name: string;
  password: string;
}

/** A message as drivers report it. */
export interface Message {
  seq: number;
  user: string;
  text: string;
  at: number;
}

/** What drivers add to a message that has them. */
export interface MessageExtras {
  custom?: object;
  imported?: true;
  silent?: true;
  /** This, `reactions` and `counts` are in history that was requested with `details`. */
  edited?: boolean;
  reactions?: Record<string, string[]>;
  counts?: Record<string, number>;
}

const NODES = 3;
const ISSUER = 'conformance';
const JWT_SECRET = randomUUID();
/** `Program` fails a test whose node logs this marker. */
const PASSWORD = 'canary-q7x conformance';
const PASSWORD_HASH = hashSync(PASSWORD, 4);
const RETRY_FOR_MS = 60_000;
const KEYED_BATCH_MAX = 2;
/** All clients share one address. */
const UNLIMITED = '100000';

export const messagesOf = (events: Event[]): Message[] =>
  events.flatMap(({ seq, user, at, body }) =>
    typeof body === 'object' && 'message' in body ? { seq, user, text: body.message.text, at: body.message.origin?.at ?? at } : [],
  );

export class Cluster {
  readonly urls: string[];
  /** The nodes that `kill` has not ended. */
  private running: string[];
  private requests = 0;

  private constructor(
    readonly group: Group,
    readonly apiKey: string,
  ) {
    this.urls = this.running = group.urls;
  }

  /** Resolves when the cluster can lose a node. `env` adds to the nodes' configuration. */
  static async start(env: Record<string, string> = {}): Promise<Cluster> {
    const group = await Group.start(NODES, {
      HUBBUB_JWT_ISSUER: ISSUER,
      HUBBUB_JWT_SECRET: JWT_SECRET,
      HUBBUB_AUTH_REFRESH_GRACE_S: '300',
      HUBBUB_LIMITS_CONNECTIONS_PER_ADDRESS_MAX: UNLIMITED,
      HUBBUB_LIMITS_UNAUTHENTICATED_PER_ADDRESS_MAX: UNLIMITED,
      HUBBUB_LIMITS_ANONYMOUS_REQUESTS_PER_MINUTE: UNLIMITED,
      ...env,
    });
    try {
      await until(() => {
        const voters = group.command(0, ['--json', 'cluster', 'status']).match(/"votes":true/g)?.length;
        if (voters !== NODES) throw new Error(`only ${voters} of ${NODES} nodes vote`);
      });
      const cluster = new Cluster(group, group.command(0, ['apikey', 'create']).trim());
      // A new key reaches the other nodes by broadcast.
      for (const url of group.urls) {
        await until(async () => {
          const response = await fetch(`${url}/v1/bots`, { headers: { authorization: `Bearer ${cluster.apiKey}` } });
          if (!response.ok) throw new Error(`${url} refuses the API key: ${await response.text()}`);
        });
      }
      return cluster;
    } catch (error) {
      await group.stop();
      throw error;
    }
  }

  stop(): Promise<void> {
    return this.group.stop();
  }

  /** Kills a node with SIGKILL. The backend continues on the others. */
  kill(node: number): Promise<void> {
    this.running = this.running.filter((url) => url !== this.urls[node]);
    return this.group.kill(node);
  }

  /** Creates a user who can sign in with a password, an access token or a JWT. */
  async user(): Promise<User> {
    const name = `u${randomUUID().replaceAll('-', '').slice(0, 20)}`;
    const { id } = await this.request<ServerUser>('POST', '/v1/server/users', { external_id: name, name, password_hash: PASSWORD_HASH });
    return { id, name, password: PASSWORD };
  }

  async accessToken(user: User): Promise<string> {
    return (await this.request<Tokens>('POST', `/v1/server/users/${user.id}/tokens`, {})).access;
  }

  /** A JWT of the application's own issuer. A negative lifetime gives an expired one. */
  jwt(user: User, lifetimeS: number = 600): Promise<string> {
    const claims = { iss: ISSUER, sub: user.name, exp: Math.floor(Date.now() / 1000) + lifetimeS };
    return new SignJWT(claims).setProtectedHeader({ alg: 'HS256' }).sign(new TextEncoder().encode(JWT_SECRET));
  }

  /** Creates a group and returns its ID. Viewers can subscribe to it by `name`. */
  async room(owner: User, members: User[] = [], name: string = randomUUID()): Promise<string> {
    const body = { external_id: name, owner: owner.id, members: members.map(({ id }) => id) };
    return (await this.request<ServerRoom>('POST', '/v1/server/rooms', body)).id;
  }

  async setAccess(room: string, access: Partial<RoomAccess>): Promise<void> {
    await this.request('PUT', `/v1/server/rooms/${room}/access`, access);
  }

  /** Adds a member, changes their role or, with `null`, removes them. Returns the room's head afterwards. */
  async setRole(room: string, user: User, role: 'member' | 'moderator' | null): Promise<number> {
    await this.batch(`/v1/server/rooms/${room}/members`, () => (role ? { add: [{ user: user.id, role }] } : { remove: [user.id] }));
    return this.head(room);
  }

  /**
   * Posts the texts in order and returns the last seq. Idempotency keys would make a long batch slow, so it has none, and an unknown
   * outcome can store a text twice. Transcripts are compared with what was stored, so that does no harm.
   */
  async post(room: string, author: User, ...texts: string[]): Promise<number> {
    const rows = texts.map((text) => ({ text, key: texts.length <= KEYED_BATCH_MAX ? randomUUID() : undefined }));
    return this.postRows(room, author, rows);
  }

  /** Posts rows of a message batch in order, and returns the last seq. */
  async postRows(room: string, author: User, rows: object[]): Promise<number> {
    const messages = rows.map((row) => ({ room, user: author.id, ...row }));
    return (await this.batch('/v1/server/messages/batch', (done) => ({ messages: messages.slice(done) }))).seq!;
  }

  async head(room: string): Promise<number> {
    return (await this.request<ServerRoom>('GET', `/v1/server/rooms/${room}`)).head;
  }

  /** All events above `after`. */
  async events(room: string, after: number = 0): Promise<Event[]> {
    const { events, to, head } = await this.request<Page>('GET', `/v1/server/rooms/${room}/messages?after=${after}&limit=200`);
    return to < head ? [...events, ...(await this.events(room, Math.max(to, after)))] : events;
  }

  /** All messages above `after`, as they were posted. */
  async messages(room: string, after: number = 0): Promise<Message[]> {
    return messagesOf(await this.events(room, after));
  }

  /** Calls a route with the API key or a user's access token. Temporary failures are retried on the next node. */
  async request<T>(method: string, path: string, body?: object, token: string = this.apiKey): Promise<T> {
    const headers = {
      authorization: `Bearer ${token}`,
      ...(token !== this.apiKey && { 'idempotency-key': randomUUID() }),
      ...(body && { 'content-type': 'application/json' }),
    };
    for (const deadline = Date.now() + RETRY_FOR_MS; ; await sleep(200)) {
      const url = this.running[this.requests++ % this.running.length];
      const { ok, text } = await fetch(`${url}${path}`, { method, headers, body: body && JSON.stringify(body) })
        .then(async (response) => ({ ok: response.ok, text: await response.text() }))
        .catch((error: unknown) => ({ ok: false, text: JSON.stringify({ temporary: true, detail: String(error) }) }));
      if (ok) return (text ? JSON.parse(text) : undefined) as T;
      if (!(JSON.parse(text) as Problem).temporary || Date.now() > deadline) throw new Error(`${method} ${path} failed: ${text}`);
    }
  }

  /** Repeats a batch from its first failed item, and returns the last item's result. `body` leaves out the `done` first items. */
  private async batch(path: string, body: (done: number) => object): Promise<BatchResult> {
    for (let done = 0, deadline = Date.now() + RETRY_FOR_MS; ; await sleep(200)) {
      const { results } = await this.request<BatchResults>('POST', path, body(done));
      const failed = results.findIndex(({ error }) => error);
      const error = results[failed]?.error;
      if (!error) return results.at(-1)!;
      if (!error.temporary || Date.now() > deadline) throw new Error(`POST ${path} failed: ${error.code}: ${error.detail}`);
      done += failed;
    }
  }
}
