// Reaction totals over REST. In a cluster, each node counts for itself.
// @module-tag quick

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { oneNode, twoNodes, type Deployment } from './support/deployment';

interface Listed {
  reactions: { emoji: string; user: string }[];
  cursor?: string;
}

function totalsTests(start: () => Promise<Deployment>): void {
  let nodes: Deployment;
  let api: Api;
  let ann: Person;
  let ben: Person;
  let base: string;
  let seq: number;
  const react = (user: Person, emoji: string, method = 'PUT'): Promise<{ seq: number }> =>
    api.ask(method, `${base}/messages/${seq}/reactions/${encodeURIComponent(emoji)}`, user);

  beforeAll(async () => {
    nodes = await start();
    api = new Api(nodes.urls[0]);
    ann = await api.person('Ann');
    ben = await api.person('Ben');
  });
  beforeEach(async () => {
    const room = await api.room(ann, 'group', {}, [ben]);
    base = `/v1/rooms/${room}`;
    seq = (await api.post(ann, room, 'announcement')).seq;
  });
  afterAll(() => nodes?.stop());

  test('every read has the same totals on every node, and no reaction marks', async () => {
    await api.ask('PUT', `${base}/messages/${seq}/pin`, ann);
    await react(ann, '👍');
    const paths = [`messages?before=${seq + 1}&`, 'messages?compact=true&', 'pins?', `threads/${seq}?`];
    for (const [method, count] of [
      ['PUT', 2],
      ['PUT', 2],
      ['DELETE', 1],
      ['DELETE', 1],
    ] as const) {
      const last = await react(ben, '👍', method);
      const reactions = [{ seq, as_of: last.seq, totals: [{ emoji: '👍', count, users: [ann.id, ben.id].slice(0, count), own: true }] }];
      for (const node of nodes.urls.map((url) => new Api(url))) {
        expect(await node.ask('GET', `${base}/reactions?seqs=1,${seq}`, ann)).toEqual({ reactions });
        for (const path of paths) {
          expect(await node.ask('GET', `${base}/${path}totals=true`, ann), path).toMatchObject({
            reactions,
            marks: [{ body: { pin: {} } }],
          });
        }
      }
    }
  });

  test('the list is paged and filtered', async () => {
    for (const emoji of ['❤️', '👍']) await Promise.all([react(ann, emoji), react(ben, emoji)]);
    const list = (query: string): Promise<Listed> => api.ask('GET', `${base}/messages/${seq}/reactions?${query}`, ben);
    const all = ['❤️', '👍'].flatMap((emoji) => [ann.id, ben.id].sort().map((user) => ({ emoji, user })));
    const first = await list('limit=3');
    expect(first.reactions).toEqual(all.slice(0, 3));
    expect(await list(`cursor=${first.cursor}`)).toEqual({ reactions: all.slice(3) });
    expect(await list(`emoji=${encodeURIComponent('❤')}`)).toEqual({ reactions: all.slice(0, 2) });
    await expect(list('cursor=x')).rejects.toThrow('400');
    await expect(api.ask('GET', `${base}/reactions?seqs=1,x`, ann)).rejects.toThrow('400');
  });
}

describe('one node', () => totalsTests(oneNode));
describe('two nodes', { tags: 'cluster' }, () => totalsTests(twoNodes));
