// SDK clients with end-to-end encryption, each with its own login and key store.

import { Client, messageOf, RequestError, uuidv7, type Event, type OutgoingMessage, type ServerClient } from '@hubbub/sdk';
import { Encryption } from '@hubbub/sdk/e2ee';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { WAIT_MS } from '../../deadlines';
import { until } from './notified';

/** Repeats a request while the cluster recovers. */
export async function retrying<T>(request: () => Promise<T>): Promise<T> {
  for (const deadline = Date.now() + WAIT_MS; ; await sleep(200)) {
    try {
      return await request();
    } catch (error) {
      if (!(error instanceof RequestError && error.temporary) || Date.now() > deadline) throw error;
    }
  }
}

export async function historyOf(server: ServerClient, room: string, after: number = 0): Promise<Event[]> {
  const { events, to, head } = await retrying(() => server.history(room, after));
  return to < head ? [...events, ...(await historyOf(server, room, to))] : events;
}

export class KeyDevice {
  /** Background failures that a retry cannot fix. */
  readonly errors: unknown[] = [];

  constructor(
    readonly user: string,
    readonly login: string,
    readonly client: Client,
    readonly e2ee: Encryption,
  ) {
    e2ee.on('error', (error) => (error instanceof RequestError && error.temporary) || this.errors.push(error));
  }

  async send(room: string, message: OutgoingMessage | string): Promise<Event> {
    await this.sees(room);
    const { seq } = await this.client.now(room, { post: typeof message === 'string' ? { text: message } : message });
    return this.eventAt(room, seq!);
  }

  async eventAt(room: string, seq: number): Promise<Event> {
    return (await this.client.rest.page(room, { after: seq - 1, limit: 1 })).events[0]!;
  }

  sees(room: string): Promise<void> {
    return until(() => expect(this.client.rooms.all.get(room)?.state.encrypted_since).toBeDefined());
  }

  /** The text, or the reason why there is none. */
  async read(event: Event, original?: Event): Promise<string> {
    const result = await this.e2ee.decrypt(event, original);
    return 'content' in result ? result.content.text : result.failure;
  }

  async connect(): Promise<void> {
    this.client.connection.start();
    await until(() => expect(this.client.connection.state).toBe('open'));
  }

  async close(): Promise<void> {
    this.client.connection.stop();
    await this.e2ee.close();
  }
}

export const sessionOf = (event: Event): string => (JSON.parse(messageOf(event)!.encrypted!.payload) as { session_id: string }).session_id;

export class KeyDevices {
  readonly all: KeyDevice[] = [];

  constructor(
    private readonly server: ServerClient,
    private readonly urls: string[],
  ) {}

  async user(): Promise<string> {
    return (await retrying(() => this.server.upsertUser({ external_id: uuidv7() }))).id;
  }

  /** A new login of the user, or of a new one. */
  async open(of?: string, storeName?: string): Promise<KeyDevice> {
    const user = of ?? (await this.user());
    const { access, login } = await retrying(() => this.server.issueToken(user, { device: uuidv7() }));
    const client = new Client({ base: this.urls, getToken: () => access });
    client.outbox.hold(true);
    client.connection.start();
    await new Promise((resolve) => client.on('ready', resolve));
    const device = new KeyDevice(user, login, client, await Encryption.open(client, { storeName }));
    this.all.push(device);
    await retrying(() => device.e2ee.sync());
    return device;
  }

  async room(owner: KeyDevice, ...members: string[]): Promise<string> {
    const room = await retrying(() => owner.client.create('group', {}, members));
    await retrying(() => owner.client.now(room, { enable_encryption: {} }));
    await owner.sees(room);
    return room;
  }

  async close(): Promise<void> {
    await Promise.all(this.all.splice(0).map((device) => device.close()));
  }
}
