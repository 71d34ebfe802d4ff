// Threads and saved messages. In a cluster, writes go to one node and reads to the other.
// @module-tag quick

import { messageOf, type Page } from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { HubbubNode } from '../src/node';
import { notificationsOf } from '../src/notified';
import { soon, threadsAs } from '../src/search';
import { oneNode, twoNodes, type Deployment } from './support/deployment';

let nodes: Deployment, api: Api, ann: Person, ben: Person, cat: Person, room: string, root: number;
const as = (user: Person | null) => threadsAs(nodes.urls[1], user);
const reply = async (user: Person, text: string) =>
  (await api.ask<{ seq: number }>('POST', `/v1/rooms/${room}/messages`, user, { text, thread: { root } })).seq;
const remove = (seq: number) => api.ask('DELETE', `/v1/rooms/${room}/messages/${seq}`, ann);
const counted = (replies: number) => soon(() => as(ann).summaries(room, 1, 4096)).toMatchObject([{ root, replies }]);
const unread = () =>
  Promise.all(
    [ann, ben, cat].map(
      async (user) => (await as(user).followed()).threads.find((thread) => thread.room === room)?.unread ?? 'not following',
    ),
  );

function threadTests(start: () => Promise<Deployment>): void {
  beforeAll(async () => {
    nodes = await start();
    api = new Api(nodes.urls[0]);
    [ann, ben, cat] = [await api.person('Ann'), await api.person('Ben'), await api.person('Cat')];
  });
  beforeEach(async () => {
    room = await api.room(ann, 'group', {}, [ben, cat]);
    root = (await api.post(ann, room, 'question')).seq;
  });
  afterAll(() => nodes?.stop());

  test('replies are counted and paged, and older clients see ordinary replies', async () => {
    const seqs = [await reply(ben, 'one'), await reply(cat, 'two'), await reply(ben, 'three')];
    await api.post(ben, room, 'a quote is not in the thread', root);
    await api.ask('PATCH', `/v1/rooms/${room}/messages/${seqs[2]}`, ben, { text: 'edited' });
    await counted(3);
    const newest = await as(ann).thread(room, root, { limit: 2 });
    expect(newest).toMatchObject({ summary: { authors: [ben.id, cat.id] }, marks: [{ body: { edit: { text: 'edited' } } }] });
    const oldest = await as(ann).thread(room, root, { limit: 2, cursor: newest.cursor });
    expect([newest, oldest].map((page) => page.events.map(({ seq }) => seq))).toEqual([
      [root, seqs[1], seqs[2]],
      [root, seqs[0]],
    ]);
    expect(oldest.cursor).toBeUndefined();
    const history = await api.ask<Page>('GET', `/v1/rooms/${room}/messages?level=1&after=${root}`, ann);
    expect(messageOf(history.events[0]!)).toMatchObject({ text: 'one', reply: root });

    await remove(seqs[1]!);
    await remove(root);
    await counted(2);
    expect((await as(ben).thread(room, root)).events.map(({ seq }) => seq)).toEqual([seqs[0], seqs[2]]);
    expect(JSON.stringify(await as(ben).followed())).not.toContain('question');
  });

  test('authors and mentioned users follow, each with their own unread count', async () => {
    const first = await reply(ben, 'one');
    await counted(1);
    expect(await unread()).toEqual([1, 0, 'not following']);
    const second = await reply(ben, `two <@${cat.id}>`);
    await counted(2);
    expect(await unread()).toEqual([2, 0, 1]);
    await as(ann).markRead(room, root, first);
    await as(ann).markRead(room, root, root);
    await as(cat).follow(room, root, false);
    await reply(ben, `three <@${cat.id}>`);
    await counted(3);
    expect(await unread()).toEqual([2, 0, 'not following']);
    await remove(second);
    await counted(2);
    await as(cat).follow(room, root);
    await as(cat).markRead(room, root, 1e12);
    expect(await unread()).toEqual([1, 0, 0]);
    await as(ann).follow(room, root, false);
    await reply(ann, 'four');
    await counted(3);
    expect(await unread()).toEqual([0, 1, 1]);
    expect((await as(ann).followed({ unread: true })).threads.map((thread) => thread.room)).not.toContain(room);
  });

  test('reading a thread clears its activity entries, with or without following it', async () => {
    const activity = async (user: Person) =>
      (await notificationsOf(nodes.urls[1], user).activity({ unread: true })).items.filter((item) => item.room === room);
    const seq = await reply(ann, `<@channel> and <@${ben.id}>`);
    await counted(1);
    for (const user of [ben, cat]) {
      await soon(() => activity(user)).toHaveLength(1);
      await as(user).markRead(room, root, seq);
    }
    await as(ben).follow(room, root, false);
    expect([await activity(ben), await activity(cat)]).toEqual([[], []]);
    await reply(ann, 'before Cat follows');
    await counted(2);
    await as(cat).follow(room, root);
    expect(await unread()).toEqual([0, 'not following', 0]);
  });

  test('saved messages are private, current and paged', async () => {
    const [second, third] = [await reply(ben, 'second'), await reply(ben, 'third')];
    for (const seq of [third, root, second, root]) await as(ben).save(room, seq);
    await api.ask('PATCH', `/v1/rooms/${room}/messages/${root}`, ann, { text: 'edited' });
    const page = await as(ben).saved({ limit: 2 });
    expect(page.messages.map(({ text }) => text)).toEqual(['second', 'edited']);
    expect(await as(ben).saved({ cursor: page.cursor })).toEqual({ messages: [expect.objectContaining({ text: 'third' })] });
    expect(await as(ann).savedIn(room)).toEqual([]);
    await as(ben).save(room, root, false);
    expect(await as(ben).savedIn(room)).toEqual([second, third]);
    await remove(second);
    expect((await as(ben).saved()).messages).toMatchObject([{ seq: third }]);
    for (const seq of [0, 1, second, 999]) {
      for (const method of ['save', 'follow', 'thread'] as const)
        await expect(as(ben)[method](room, seq)).rejects.toMatchObject({ code: 'not_found' });
    }
  });

  test('former members and anonymous callers see nothing', async () => {
    await reply(cat, 'one');
    await as(cat).save(room, root);
    await counted(1);
    await api.ask('DELETE', `/v1/rooms/${room}/members/${cat.id}`, ann);
    for (const [client, code] of [
      [as(cat), 'not_found'],
      [as(null), 'unauthenticated'],
    ] as const) {
      const calls = [
        client.thread(room, root),
        client.summaries(room, 1, 9),
        client.follow(room, root),
        client.follow(room, root, false),
        client.markRead(room, root, 3),
        client.save(room, root),
      ];
      for (const result of await Promise.allSettled(calls)) expect(result).toMatchObject({ reason: { code } });
    }
    const own = [as(null).followed(), as(null).saved(), as(null).savedIn(room), as(null).save(room, root, false)];
    for (const result of await Promise.allSettled(own)) expect(result).toMatchObject({ reason: { code: 'unauthenticated' } });
    expect(JSON.stringify([await as(cat).saved(), await as(cat).followed()])).not.toContain(room);
    await expect(as(ann).summaries(room, 9, 1)).rejects.toMatchObject({ code: 'bad_request' });
  });
}

describe('on one node', () => threadTests(oneNode));
describe('on two nodes', { tags: 'cluster' }, () => threadTests(twoNodes));

test('a crash neither loses nor repeats a reply', { tags: 'extended' }, async ({ onTestFinished }) => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  const single = new Api(node.url);
  const user = await single.person('Dan');
  const id = await single.room(user, 'group', {}, []);
  const thread = { root: (await single.post(user, id, 'question')).seq };
  const send = () => single.ask<{ seq: number }>('POST', `/v1/rooms/${id}/messages`, user, { text: 'reply', thread });
  for (let n = 0; n < 20; n++) await send();
  await single.ask('DELETE', `/v1/rooms/${id}/messages/${thread.root + 1}`, user);
  await node.kill();
  await node.run();
  const { seq } = await send();
  await soon(() => threadsAs(node.url, user).thread(id, thread.root)).toMatchObject({
    summary: { last_seq: seq, replies: 20 },
    events: { length: 21 },
  });
});
