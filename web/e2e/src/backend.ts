// A node with an administrator and an API key, as an application's backend uses it.

import { randomUUID } from 'node:crypto';
import { Client, messageOf, ServerClient } from '@hubbub/sdk';
import { Api, type Person } from './api';
import { HubbubNode } from './node';

export const LOOPBACK_WEBHOOKS: Record<string, string> = { HUBBUB_OUTBOUND_ALLOW: '127.0.0.1' };

export const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, index) => from + index);

export interface AppUser {
  id: string;
  client: Client;
}

function addAdmin(node: HubbubNode): Person {
  const user = JSON.parse(node.command(['--json', 'user', 'add', 'alex', '--display', 'Alex Admin'])) as Omit<Person, 'access'>;
  const { access } = JSON.parse(node.command(['--json', 'token', user.name])) as { access: string };
  return { ...user, access };
}

export class Backend {
  readonly server: ServerClient;
  private readonly clients: Client[] = [];

  private constructor(
    readonly node: HubbubNode,
    readonly admin: Person,
    readonly apiKey: string,
  ) {
    this.server = new ServerClient({ base: node.url, apiKey });
  }

  static async start(env: Record<string, string> = {}): Promise<Backend> {
    const node = await HubbubNode.start([], { ...LOOPBACK_WEBHOOKS, ...env });
    const admin = env.HUBBUB_AUTH_SIGNUP === 'closed' ? addAdmin(node) : await new Api(node.url).person('Alex Admin');
    return new Backend(node, admin, node.command(['apikey', 'create']).trim());
  }

  /** Its tokens may delete their account, and replace its key backup or identity. */
  withPrivacyScope(): ServerClient {
    return new ServerClient({
      base: this.node.url,
      apiKey: this.node.command(['apikey', 'create', '--scopes', 'users,tokens,messages,privacy']).trim(),
    });
  }

  client(access: string): Client {
    const client = new Client({ base: this.node.url, getToken: () => access });
    this.clients.push(client);
    return client;
  }

  async user(): Promise<AppUser> {
    const { id } = await this.server.upsertUser({ external_id: randomUUID() });
    return { id, client: this.client((await this.server.issueToken(id)).access) };
  }

  async connectedUser(): Promise<AppUser> {
    const user = await this.user();
    const ready = new Promise((resolve) => user.client.on('ready', resolve));
    user.client.outbox.hold(true);
    user.client.connection.start();
    await ready;
    return user;
  }

  async room(...members: { id: string }[]): Promise<string> {
    return (await this.server.ensureRoom({ external_id: randomUUID(), members: members.map(({ id }) => id) })).id;
  }

  async texts(room: string, after: number = 0): Promise<string[]> {
    const { events, to, head } = await this.server.history(room, after);
    return [...events.flatMap((event) => messageOf(event)?.text ?? []), ...(to < head ? await this.texts(room, to) : [])];
  }

  stop(): Promise<void> {
    for (const client of this.clients) client.connection.stop();
    return this.node.stop();
  }
}
