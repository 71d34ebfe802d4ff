// Runs one scenario for one driver: its proxy, its users and clients, and the checks that apply to every scenario.

import { strict as assert } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster, User } from './cluster';
import { CommandError, type Driver, type DriverClient } from './driver-process';
import type { Fault } from './faults';
import { FaultProxy, type Transport } from './proxy';
import { expectPrefix, Transcript, TranscriptMismatch } from './transcript';

export type Scenario = (scene: Scene) => Promise<void>;

export interface ConnectOptions {
  /** The default is a token callback that returns access tokens. */
  credentials?: { name: string; password: string } | { token_url: string };
  /** The node whose address comes first. By default the scenarios take turns. */
  node?: number;
  /** Whether the driver also reports edits, deletions and reactions. */
  changes?: boolean;
  /** What an earlier client replied to `positions`. */
  positions?: object;
}

const STEP_TIMEOUT_MS = 60_000;
const START_ATTEMPTS = 4;
const POLL_MS = 50;
let turn = 0;

export const texts = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, index) => `${prefix} ${index + 1}`);

export class Scene {
  private readonly clients: DriverClient[] = [];
  private readonly transcripts: Transcript[] = [];
  private readonly revoked = new Set<DriverClient>();
  private finished = false;

  private constructor(
    readonly cluster: Cluster,
    private readonly driver: Driver,
    readonly proxy: FaultProxy,
    /** The user whose client is under test. */
    readonly user: User,
    /** Owns every room, and posts through the server API. */
    readonly peer: User,
  ) {}

  /** Rejects as soon as a transcript departs from the server's history, whatever the scenario is waiting for. */
  static async run(cluster: Cluster, driver: Driver, scenario: Scenario, transport?: Transport): Promise<void> {
    const [user, peer] = await Promise.all([cluster.user(), cluster.user()]);
    const scene = new Scene(cluster, driver, await FaultProxy.start(cluster.urls, transport), user, peer);
    try {
      await Promise.race([scenario(scene).then(() => scene.conclude()), scene.watch()]);
    } catch (error) {
      const report = ['', 'Latest traffic:', ...scene.proxy.lines, ...(driver.stderr ? ["The driver's stderr:", driver.stderr] : [])];
      if (error instanceof Error) error.message += `\n${report.join('\n')}`;
      // Nothing waits for a client that may be stuck.
      for (const client of scene.clients) client.call('stop', {}).catch(() => {});
      throw error;
    } finally {
      scene.finished = true;
      await scene.proxy.stop();
    }
  }

  /** Creates a room of `user` and `peer`. */
  room(): Promise<string> {
    return this.cluster.room(this.peer, [this.user]);
  }

  /** Posts as `peer`, and returns the last seq. */
  post(room: string, ...messages: string[]): Promise<number> {
    return this.cluster.post(room, this.peer, ...messages);
  }

  /** Starts a client, signed in as `user` or anonymous, that must deliver what is posted to `rooms` from now on. */
  async connect(
    user: User | null,
    rooms: string[] = [],
    { credentials, node = turn++, changes, positions }: ConnectOptions = {},
  ): Promise<DriverClient> {
    const heads = await Promise.all(rooms.map((room) => this.cluster.head(room)));
    const urls = this.proxy.urls.map((_, index, all) => all[(node + index) % all.length]!);
    if (user) credentials ??= { token_url: this.proxy.serve(async (out) => void out.end(await this.cluster.accessToken(user))) };
    for (let attempt = 1; ; attempt++) {
      const client = this.driver.client();
      this.clients.push(client);
      try {
        assert.equal(
          (await client.call('start', { urls, changes, positions, ...credentials })).user,
          user?.id,
          'the user in the reply to start',
        );
        for (const [index, room] of rooms.entries()) this.follow(client, room, heads[index]!);
        return client;
      } catch (error) {
        // On a busy machine a sign-in can time out, and an SDK may leave the retry to its caller.
        if (!(error instanceof CommandError) || attempt === START_ATTEMPTS) throw error;
        await this.clients.pop()!.call('stop', {});
      }
    }
  }

  /** Starts a client that must fail to sign in, and returns the error's code. */
  async failToConnect(credentials: ConnectOptions['credentials']): Promise<string> {
    const client = this.driver.client();
    const outcome = await client.call('start', { urls: this.proxy.urls, ...credentials }).catch((error: unknown) => error);
    await client.call('stop', {});
    assert.ok(
      outcome instanceof CommandError,
      `start did not fail with an error code: ${outcome instanceof Error ? outcome.message : 'ok'}`,
    );
    return outcome.code;
  }

  /** Declares that the client must deliver the room's messages above `after`. A message of any undeclared room fails the scenario. */
  follow(client: DriverClient, room: string, after: number): Transcript {
    const transcript = new Transcript(this.cluster, client, room, after);
    this.transcripts.push(transcript);
    return transcript;
  }

  /** Declares that the client may report `closed`, and will deliver nothing new. */
  async expectRevocation(client: DriverClient): Promise<void> {
    this.revoked.add(client);
    for (const each of this.transcripts) if (each.client === client) each.exclude(await this.cluster.head(each.room));
  }

  async until<T>(description: string, condition: () => T | Promise<T>): Promise<NonNullable<T>> {
    for (const deadline = Date.now() + STEP_TIMEOUT_MS; !this.finished; await sleep(POLL_MS)) {
      const result = await condition();
      if (result) return result;
      if (Date.now() > deadline) break;
    }
    throw new Error(`timed out waiting for ${description}`);
  }

  /** Waits until the fault has been applied `count` times. */
  async happened(fault: Fault, count: number = 1): Promise<void> {
    await this.until(`the fault "${fault.name}"`, () => fault.hits.length >= count);
  }

  /** Waits until the clients have delivered everything that is stored now in these rooms, or in all rooms. */
  async caughtUp(...rooms: string[]): Promise<void> {
    for (const transcript of this.transcripts.filter(({ room }) => rooms.length === 0 || rooms.includes(room))) {
      await transcript.load();
      await this.until(`${transcript.missing} more messages of room …${transcript.room.slice(-6)}`, () => transcript.missing <= 0);
      await transcript.verify();
    }
  }

  /** Sends the texts without waiting between them, and checks that each is stored once, in order, at the seq that the SDK reports. */
  async sendAll(client: DriverClient, room: string, messages: string[]): Promise<void> {
    const after = await this.cluster.head(room);
    const replies = await Promise.all(messages.map((text) => client.call('send', { room, text })));
    await this.expectStored(room, after, messages, replies);
  }

  /** Checks that `messages` are all that `user` has posted above `after`, and that every resend was unchanged. */
  async expectStored(room: string, after: number, messages: string[], replies: { seq: number }[]): Promise<void> {
    const stored = (await this.cluster.messages(room, after)).flatMap(({ seq, user, text }) =>
      user === this.user.id ? { seq, text } : [],
    );
    const sent = messages.map((text, index) => ({ seq: replies[index]!.seq, text }));
    expectPrefix('the stored messages', stored, sent);
    if (stored.length < sent.length) throw new TranscriptMismatch(`only ${stored.length} of ${sent.length} confirmed messages are stored`);
    const posts = this.proxy.requests.flatMap(({ post }) => (post?.room === room ? post : []));
    for (const text of messages) {
      const versions = new Set(posts.filter((post) => post.text === text).map((post) => `cmid ${post.cmid} after ${post.after ?? 0}`));
      assert.equal(versions.size, 1, `"${text}" must be sent, and resent unchanged, but was sent as: ${[...versions].join('; ')}`);
    }
  }

  private async watch(): Promise<void> {
    for (; !this.finished; await sleep(POLL_MS)) await this.verify();
  }

  private async verify(): Promise<void> {
    if (this.driver.failure) throw new Error(this.driver.failure.message);
    for (const transcript of this.transcripts) await transcript.verify();
    for (const client of this.clients) {
      const [closed] = client.eventsOf('closed');
      if (closed && !this.revoked.has(client)) throw new Error(`the client stopped by itself with ${closed.code}`);
    }
  }

  /** The clients must catch up unprompted. A last message in each room then flushes out late duplicates. */
  private async conclude(): Promise<void> {
    await this.caughtUp();
    await Promise.all([...new Set(this.transcripts.map(({ room }) => room))].map((room) => this.post(room, 'sentinel')));
    await this.caughtUp();
    await Promise.all(this.clients.map((client) => client.call('stop', {})));
    await this.verify();
    for (const client of this.clients) {
      const followed = this.transcripts.filter((each) => each.client === client).map(({ room }) => room);
      const stray = client.eventsOf('message').filter(({ room }) => !followed.includes(room));
      expectPrefix('the messages of other rooms', stray, []);
    }
    for (const { name, hits } of this.proxy.faults) assert.ok(hits.length > 0, `the proxy never ${name}`);
  }
}
