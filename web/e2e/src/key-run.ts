// One seeded run in an encrypted group: random steps, then a check of every device against every message.

import { createHash } from 'node:crypto';
import { messageOf, uuidv7, type Act, type Event, type ServerClient } from '@hubbub/sdk';
import { expect } from 'vitest';
import { historyOf, KeyDevices, retrying, type KeyDevice } from './key-device';
import { until } from './notified';

const USERS = 3;
const STEPS = ['post', 'membership', 'membership', 'add', 'add', 'remove', 'restore', 'network'] as const;

interface Tracked {
  device: KeyDevice;
  /** The room's head once the device was registered, and once it was signed out. */
  from: number;
  removedAt?: number;
  restored?: boolean;
  offline?: boolean;
}

export type Totals = Partial<Record<string, number>>;

export class KeyRun {
  private readonly devices: KeyDevices;
  private readonly users: string[] = [];
  private readonly members = new Set<string>();
  /** The first is the owner's, which stays online. Each user's first device stays signed in. */
  private readonly tracked: Tracked[] = [];
  private readonly recoveryKeys = new Map<string, string>();
  private readonly posts = new Map<string, { text: string; sender: Tracked; refused?: boolean }>();
  private room = '';
  private draws = 0;

  constructor(
    private readonly seed: number,
    private readonly server: ServerClient,
    urls: string[],
    private readonly totals: Totals,
  ) {
    this.devices = new KeyDevices(server, urls);
  }

  async start(): Promise<void> {
    while (this.users.length < USERS) this.users.push(await this.devices.user());
    const owner = await this.devices.open(this.users[0]);
    // Late keys reach a user who has left only if the two still share a room.
    await retrying(() => owner.client.create('group', {}, this.users));
    this.room = await this.devices.room(owner, ...this.users);
    for (const user of this.users) this.members.add(user);
    await this.track(owner);
    await this.track(await this.devices.open(this.users[1]));
  }

  /** Nothing waits for the post, so it races with the step. */
  async step(): Promise<void> {
    await this.post();
    await this[this.pick(STEPS)!]();
  }

  async check(): Promise<void> {
    await this.post();
    for (const each of this.live) await this.drain(each);
    // A late key goes from its sender to a first device, from there to the backup, and from there to a restored device.
    for (let hop = 0; hop < 3; hop++) await Promise.all(this.live.map(({ device }) => retrying(() => device.e2ee.sync())));
    const events = await historyOf(this.server, this.room);
    const stored = events.filter(messageOf).map(({ cmid }) => cmid);
    // A refused retry may follow a first attempt that landed.
    const expected = [...this.posts].flatMap(([cmid, { refused }]) => (refused && !stored.includes(cmid) ? [] : cmid));
    expect(stored.toSorted(), `seed ${this.seed}`).toEqual(expected.toSorted());
    for (const each of this.tracked) await this.checkDevice(each, events);
    expect(this.live.flatMap(({ device }) => device.errors)).toEqual([]);
  }

  close(): Promise<void> {
    return this.devices.close();
  }

  /** The events come from the server API, as if the server leaked every ciphertext to every device. */
  private async checkDevice(reader: Tracked, events: Event[]): Promise<void> {
    const { device, from, removedAt } = reader;
    const first = this.firstOf(device.user);
    let isMember = true;
    for (const event of events) {
      const { body, seq } = event;
      if (typeof body !== 'string' && 'member' in body && body.member.user === device.user) isMember = body.member.role !== null;
      const post = this.posts.get(event.cmid);
      if (!post) continue;
      const where = `seed ${this.seed}, device ${this.tracked.indexOf(reader)}, seq ${seq}`;
      const hasHistory = (reader === first || reader.restored) && (seq > first.from || !post.sender.removedAt);
      if (!isMember || seq > (removedAt ?? Infinity)) {
        expect(await device.read(event), where).toMatch(/^(before_|key_pending)/);
        this.count(isMember ? 'hidden from a removed device' : 'hidden from a non-member');
      } else if (!removedAt && (seq > from || hasHistory)) {
        expect(await device.read(event), where).toBe(post.text);
        this.count(seq > from ? 'decrypted' : 'decrypted from before the device');
      }
    }
  }

  async post(): Promise<void> {
    const sender = this.pick(this.live.filter(({ device }) => this.members.has(device.user)))!;
    const text = `message ${this.posts.size}`;
    this.posts.set((await sender.device.client.post(this.room, text)).cmid, { text, sender });
  }

  async membership(): Promise<void> {
    const user = this.pick(this.users.slice(1))!;
    const own = this.pick([undefined, this.live.find(({ device, offline }) => device.user === user && !offline)]);
    if (this.members.delete(user)) return own ? this.act(own, { leave: {} }) : this.act(this.tracked[0]!, { kick: { user } });
    this.members.add(user);
    await this.act(this.tracked[0]!, { invite: { user } });
  }

  async add(): Promise<void> {
    await this.track(await this.devices.open(this.pick(this.users)));
    this.count('new device');
  }

  async remove(): Promise<void> {
    const target = this.pick(this.later);
    if (!target) return this.add();
    const { e2ee, login } = target.device;
    await this.drain(target);
    await retrying(() => e2ee.sync());
    const first = this.firstOf(target.device.user);
    await this.drain(first);
    await retrying(() => first.device.client.rest.revoke(login));
    // During a takeover a sign-out leaves the rotation to a job. This request waits for it.
    const { device } = await e2ee.status();
    await retrying(() => first.device.client.auth.ask(`/v1/keys/devices/${device}`, { method: 'DELETE' }));
    target.removedAt = await this.head();
    this.count('sign-out');
  }

  async restore(): Promise<void> {
    const target = this.pick(this.later.filter(({ restored, offline }) => !restored && !offline));
    if (!target) return this.add();
    await retrying(() => target.device.e2ee.restore(this.recoveryKeys.get(target.device.user)!));
    target.restored = true;
    this.count('restore');
  }

  async network(): Promise<void> {
    const target = this.pick(this.live.slice(1))!;
    if (target.offline) return this.drain(target);
    target.offline = true;
    target.device.client.connection.stop();
    this.count('offline');
  }

  private async drain(target: Tracked): Promise<void> {
    if (target.offline) await target.device.connect();
    target.offline = false;
    const { outbox } = target.device.client;
    await until(() =>
      expect(
        outbox.entries.filter(({ state }) => state === 'queued' || state === 'sent'),
        `seed ${this.seed}`,
      ).toEqual([]),
    );
    for (const { cmid, error } of outbox.entries.filter(({ state }) => state === 'failed')) {
      // The sender was removed before the post arrived.
      expect(error, `seed ${this.seed}`).toMatchObject({ code: 'not_found' });
      this.posts.get(cmid)!.refused = true;
    }
  }

  private async track(device: KeyDevice): Promise<void> {
    // A step may post before the device has heard that its user joined.
    device.client.rooms.encrypted.set(this.room, 2);
    this.tracked.push({ device, from: await this.head() });
    if (!this.recoveryKeys.has(device.user)) this.recoveryKeys.set(device.user, await retrying(() => device.e2ee.createRecoveryKey()));
  }

  private async act({ device }: Tracked, act: Act): Promise<void> {
    const order = { room: this.room, cmid: uuidv7(), after: 0 };
    await retrying(() => device.client.connection.ordered(order, act));
    this.count(Object.keys(act)[0]!);
  }

  private get live(): Tracked[] {
    return this.tracked.filter(({ removedAt }) => !removedAt);
  }

  private get later(): Tracked[] {
    return this.live.filter((each) => each !== this.firstOf(each.device.user));
  }

  private firstOf(user: string): Tracked {
    return this.tracked.find(({ device }) => device.user === user)!;
  }

  private async head(): Promise<number> {
    return (await retrying(() => this.server.history(this.room))).head;
  }

  private pick<T>(choices: readonly T[]): T | undefined {
    return choices[
      createHash('sha256')
        .update(`${this.seed} ${this.draws++}`)
        .digest()
        .readUInt32BE() % choices.length
    ];
  }

  private count(what: string): void {
    this.totals[what] = (this.totals[what] ?? 0) + 1;
  }
}
