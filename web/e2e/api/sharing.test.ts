// Forwards, previews of links to messages, thread receipts and batched reads. Ann and Ben use one node of a cluster, and Cat the other.
// @module-tag quick

import { createHash, randomUUID } from 'node:crypto';
import type { FileInfo, FollowedThreads, ForwardedMessage, Landed, ReadResponses, ThreadReceipts } from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { eventually } from '../src/browser';
import { until } from '../src/notified';
import { deleteAccount, postFile, untilErased } from '../src/privacy';
import { Actor, anonymous, team } from './support/actor';
import { oneNode, twoNodes, type Deployment } from './support/deployment';
import { send } from './support/tenant';

const GONE = { files: [] };
let nodes: Deployment, admin: Actor, ann: Actor, ben: Actor, cat: Actor;
let workspace: string, source: string, target: string, seq: number;

function sharingTests(start: () => Promise<Deployment>): void {
  beforeAll(async () => {
    nodes = await start();
    const [first, second] = nodes.urls;
    admin = await until(() => Actor.signUp(first, 'Admin'));
    await until(() => admin.ask('PATCH /admin/settings', { message_requests: false }));
    [ann, ben] = await Actor.several(first, 'Ann', 'Ben');
    cat = await Actor.signUp(second, 'Cat');
  });
  afterAll(() => nodes?.stop());
  beforeEach(async () => {
    ({ workspace, channel: target } = await team(ann, ben, cat));
    source = await ann.create('channel', [ben], { workspace });
    seq = await ann.post(source, 'the plan');
  });

  const forward = async (by = ben, to = target, fields: object = {}) =>
    (await by.ask<Landed>(`POST /rooms/${to}/forwards`, { room: source, seq, ...fields })).seq;
  const original = (at: number, room = target) => cat.ask<ForwardedMessage>(`GET /rooms/${room}/forwards/${at}`);

  /** Posts a forward as an ordinary message with the right cmid, which avoids the checks of the forwarding route. */
  async function handmade(by: Actor, to: string): Promise<number> {
    const [nonce, hash] = [randomUUID(), createHash('sha256')];
    const id = (uuid: string) => Buffer.from(uuid.replaceAll('-', ''), 'hex');
    const u64 = (value: number) => id(value.toString(16).padStart(16, '0'));
    for (const part of [Buffer.from('forward'), id(by.id), id(to), id(source), u64(seq), id(nonce)])
      hash.update(u64(part.length)).update(part);
    const cmid = hash.digest().subarray(0, 16);
    [cmid[6], cmid[8]] = [(cmid[6]! & 0x0f) | 0x80, (cmid[8]! & 0x3f) | 0x80];
    const body = { text: 'look', after: 0, custom: { forward: { room: source, seq, nonce, user: cat.id, text: 'invented' } } };
    return (JSON.parse((await send(by, `POST /rooms/${to}/messages`, body, { 'idempotency-key': cmid.toString('hex') })).text) as Landed)
      .seq;
  }

  describe('a forward', () => {
    test('shows the current original to members of its own room, and copies nothing', async () => {
      const at = await forward(ben, target, { text: 'look' });
      expect(await original(at)).toMatchObject({ message: { user: ann.id, text: 'the plan' } });
      expect(await cat.texts(target)).toEqual(['look']);
      expect(await cat.read(`/rooms/${target}/messages`)).not.toContain('the plan');
      expect(await admin.status(`GET /rooms/${target}/forwards/${at}`)).toBe(404);
      await ann.ask(`PATCH /rooms/${source}/messages/${seq}`, { text: 'the new plan' });
      const again = await forward(cat, target, { room: target, seq: await forward() });
      expect(await original(again)).toMatchObject({ message: { user: ann.id, text: 'the new plan' } });
    });

    test("gives access to the files of the original's room only", async () => {
      const ids = [
        await postFile(ann.url, ann, source, 'plan.txt', 'steps'),
        await postFile(ann.url, ann, await ann.create('group'), 'b.txt', 'b'),
      ];
      const attachments = await Promise.all(ids.map(async (id) => (await ann.ask<FileInfo>(`GET /files/${id}`)).attachment));
      const shared = await original(await forward(ben, target, { seq: await ann.post(source, 'files', { attachments }) }));
      expect(shared.files.map(({ attachment }) => attachment.id)).toEqual([ids[0]]);
      expect(await (await fetch(cat.url + shared.files[0]!.url)).text()).toBe('steps');
    });

    test('takes effect once, even if the original is deleted before the retry', async () => {
      const attempt = () => send(ben, `POST /rooms/${target}/forwards`, { room: source, seq }, { 'idempotency-key': 'once' });
      const first = await attempt();
      await ann.ask(`DELETE /rooms/${source}/messages/${seq}`);
      expect(await attempt()).toEqual(first);
      expect(await cat.texts(target)).toEqual(['Forwarded a message']);
    });

    test.each<[string, (at: number) => Promise<unknown>]>([
      ['the original is deleted', () => ann.ask(`DELETE /rooms/${source}/messages/${seq}`)],
      ['the original expires', () => ann.ask(`PATCH /rooms/${source}/retention`, { max_age_s: 1 })],
      ["the original's room is deleted", () => ann.ask(`DELETE /rooms/${source}`)],
      ['the forwarder loses access', () => ann.ask(`DELETE /rooms/${source}/members/${ben.id}`)],
      ['it is deleted', (at) => ben.ask(`DELETE /rooms/${target}/messages/${at}`)],
    ])('is empty after %s', async (_, act) => {
      const at = await forward();
      expect(await original(at)).not.toEqual(GONE);
      await act(at);
      await eventually(() => original(at)).toEqual(GONE);
    });

    test("is empty after the author's erasure", async () => {
      const dan = await Actor.signUp(ann.url, 'Dan');
      const room = await ben.create('group', [dan]);
      const at = await forward(ben, target, { room, seq: await dan.post(room) });
      await untilErased(dan.url, await deleteAccount(dan.url, dan));
      expect(await original(at)).toEqual(GONE);
    });

    test('cannot be forged, copied, or made of a message that the sender cannot read', async () => {
      expect(await original(await handmade(ben, target))).toMatchObject({ message: { user: ann.id, text: 'the plan' } });
      await expect(forward(cat)).rejects.toThrow(': 404 ');
      expect(await original(await handmade(cat, target))).toEqual(GONE);
      const { messages } = await cat.ask<{ messages: { custom: object }[] }>(`GET /rooms/${target}/transcript`);
      expect(await original(await ann.post(target, 'echo', { custom: messages[0]!.custom }))).toEqual(GONE);
      for (const other of [0, 1, Number.MAX_SAFE_INTEGER]) await expect(forward(ben, target, { seq: other })).rejects.toThrow(': 404 ');
    });

    test('does not reach another workspace, even through a group', async () => {
      const [{ channel }, group] = [await team(ben, cat), await ben.create('group')];
      await expect(forward(ben, channel)).rejects.toThrow('another workspace');
      await expect(forward(ben, channel, { room: group, seq: await forward(ben, group) })).rejects.toThrow('another workspace');
      expect(await original(await handmade(ben, channel), channel)).toEqual(GONE);
    });

    test("is subject to its room's reports, rules and sanctions", async () => {
      const room = await ben.create('group');
      const from = { room, seq: await ben.post(room, 'harmless') };
      const at = await forward(ben, target, from);
      expect(await ann.read(`/reports/${await cat.report(target, at)}`)).toContain('> harmless');
      await ann.ask(`POST /moderation/${workspace}/rules`, {
        rules: [{ name: 'Ads', kind: 'words', action: 'block', values: ['casino'] }],
      });
      await ben.ask(`PATCH /rooms/${room}/messages/${from.seq}`, { text: 'my casino' });
      await eventually(() => original(at)).toEqual(GONE);
      await expect(forward(ben, target, from)).rejects.toThrow('moderation rule');
      await expect(forward(ben, target, { text: 'casino' })).rejects.toThrow('moderation rule');
      await ann.sanction(workspace, ben, 'timeout');
      await until(() => expect(forward()).rejects.toThrow('timed_out'));
    });

    test('neither enters nor leaves an encrypted room', async () => {
      const room = await ben.create('group');
      const from = { room, seq: await ben.post(room) };
      await ben.ask(`PUT /rooms/${room}/encryption`);
      await expect(forward(ben, room)).rejects.toThrow('encrypt');
      await expect(forward(ben, target, from)).rejects.toThrow('encrypt');
    });
  });

  test('a linked message is shown only to those who may read it', async () => {
    const open = await ann.create('channel', [], { workspace, public: true });
    const statuses = (room: string, at: number) =>
      Promise.all([ben, cat, admin].map((user) => user.status(`GET /rooms/${room}/messages/${at}/preview`)));
    expect(await statuses(source, seq)).toEqual([200, 404, 404]);
    expect(await statuses(open, await ann.post(open))).toEqual([200, 200, 404]);
    await ann.ask(`DELETE /rooms/${source}/messages/${seq}`);
    expect(await statuses(source, seq)).toEqual([404, 404, 404]);
  });

  describe('a batch', () => {
    test('authorises each read', async () => {
      const paths = [`/v1/rooms/${target}/members`, `/v1/rooms/${source}/members`, `/v1/rooms/${target}/members?limit=0`, '/v1/files/'];
      expect((await cat.ask<ReadResponses>('POST /batch', { paths })).responses).toMatchObject([
        { status: 200, body: await cat.ask(`GET /rooms/${target}/members`) },
        { status: 404, body: { code: 'not_found' } },
        { status: 400 },
        { status: 404 },
      ]);
      expect(await anonymous(cat.url).status('POST /batch', { paths })).toBe(401);
    });

    test('refuses other paths, and too many', async () => {
      for (const path of ['', '/', '/v1/batch', '/v1/files/a b', `/v1/rooms/${target}/archive`, `${cat.url}/v1/users`])
        await expect(cat.ask('POST /batch', { paths: ['/v1/assistant', path] })).rejects.toThrow('paths[1]');
      await expect(cat.ask('POST /batch', { paths: Array<string>(101).fill('/v1/assistant') })).rejects.toThrow('at most 100');
    });
  });

  describe('a thread', () => {
    const receipts = (room: string, root: number, query = '') =>
      ann.ask<ThreadReceipts>(`GET /rooms/${room}/threads/${root}/receipts${query}`);

    test('lists its newest replies, and is marked as read with all others', async () => {
      const replies = [];
      await ben.post(target, 'other', { thread: { root: await ann.post(target) } });
      for (const text of 'abcde') replies.push(await ben.post(source, text, { thread: { root: seq } }));
      await ben.ask(`DELETE /rooms/${source}/messages/${replies[3]}`);
      const unread = async () => (await ann.ask<FollowedThreads>('GET /me/threads?unread=true&latest=true')).threads;
      await eventually(async () => (await unread()).map(({ latest = [] }) => latest.map(({ text }) => text).join()).sort()).toEqual([
        'b,c,e',
        'other',
      ]);
      await ann.ask('PUT /me/threads/read');
      expect(await unread()).toEqual([]);
    });

    test('has receipts only of current members who read it', async () => {
      const root = await ann.post(target);
      const [reply, path] = [await ann.post(target, 'reply', { thread: { root } }), `/rooms/${target}/threads/${root}`];
      await cat.ask(`PUT /rooms/${target}/read`, { seq: reply, ordinal: 2 });
      await cat.ask(`PUT ${path}/follow`);
      await cat.ask('PUT /me/threads/read');
      expect(await receipts(target, root)).toEqual({ receipts: [] });
      for (const user of [ben, cat]) for (const read of [reply + 100, root]) await user.ask(`PUT ${path}/read`, { seq: read });
      const first = await receipts(target, root, '?limit=1');
      const second = await receipts(target, root, `?cursor=${first.cursor}`);
      expect([...first.receipts, ...second.receipts]).toEqual([ben.id, cat.id].sort().map((user) => ({ user, seq: reply })));
      await ann.ask(`DELETE /rooms/${target}/members/${cat.id}`);
      expect(await receipts(target, root)).toEqual({ receipts: [{ user: ben.id, seq: reply }] });
      expect(await cat.status(`GET ${path}/receipts`)).toBe(404);
    });

    test('gets no receipt from a user who has not accepted the request', async () => {
      await admin.ask('PATCH /admin/settings', { message_requests: true });
      const room = await until(async () => {
        const group = await ann.create('group', [admin]);
        expect(await admin.read('/me/requests')).toContain(group);
        return group;
      });
      const root = await ann.post(room);
      await admin.ask(`PUT /rooms/${room}/threads/${root}/read`, { seq: await ann.post(room, 'reply', { thread: { root } }) });
      expect(await receipts(room, root)).toEqual({ receipts: [] });
    });
  });
}

describe('on one node', () => sharingTests(oneNode));
describe('on two nodes', { tags: 'cluster' }, () => sharingTests(twoNodes));
