// The behaviour that every search backend must have.

import type { Attachment, SearchApi, SearchBackend } from '@hubbub/sdk';
import { beforeAll, expect, test } from 'vitest';
import { Api, type Person } from './api';
import { allHits, searchAs, soon } from './search';

const TEXTS = {
  pool: 'Raise `max_pool_size` before the Deploy',
  swim: 'The size of the pool is the max',
  cafe: 'Crème brûlée im CAFÉ an der Straße',
  tokyo: '明日は東京都で会議です',
  kyoto: '京都の東にあります',
  korean: '서울에서 만나요',
  arabic: 'مَرْحَبًا بالفريق',
  link: 'deployment notes: https://docs.example.invalid/guide 🎉',
  cpp: 'C++ has a -> operator',
  c: 'C has <b>none</b> & more',
};
const QUERIES: Record<string, (keyof typeof TEXTS)[]> = {
  max_pool_size: ['pool'],
  'POOL max': ['swim', 'pool'],
  '"of the pool"': ['swim'],
  '“pool is': ['swim'],
  '"pool the"': [],
  deploy: ['pool'],
  'depl*': ['link', 'pool'],
  'max_po*': ['pool'],
  '"the ma*"': ['swim'],
  'creme cafe strasse': ['cafe'],
  'BRU\u0302*': ['cafe'],
  東京: ['tokyo'],
  京都: ['kyoto', 'tokyo'],
  会: ['tokyo'],
  서울: ['korean'],
  مرحبا: ['arabic'],
  '🎉': ['link'],
  'docs.example.invalid': ['link'],
  'c++': ['cpp'],
  '->': ['cpp'],
  'has:link': ['link'],
  'pool has:code': ['pool'],
  'deploy after:2020-01-01': ['pool'],
  'deploy before:2020': [],
  'deploy after:2999-12': [],
};

/** Writes go to the first URL and searches to the last. `settled` waits until the messages are where the backend under test holds them. */
export function searchSuite(backend: SearchBackend, urls: () => string[], settled?: () => Promise<void>): void {
  let api: Api, search: SearchApi, ann: Person, ben: Person, eve: Person, workspace: string, room: string;
  const texts = async (query: string, user: Person = ann): Promise<string[]> =>
    (await allHits(searchAs(urls().at(-1)!, user), query)).map(({ message }) => message.text);

  beforeAll(async () => {
    api = new Api(urls()[0]!);
    [ann, ben, eve] = [await api.person('Ann Lee'), await api.person('Bénédicte Roux'), await api.person('Eve')];
    search = searchAs(urls().at(-1)!, ann);
    workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben]);
    room = await api.room(ann, 'channel', { name: 'dev-ops', workspace, public: true }, [ben]);
    for (const text of Object.values(TEXTS)) await api.post(ben, room, text);
  });

  // A new cluster is still moving slots when this test starts.
  test('words, phrases, prefixes, scripts and identifiers', { timeout: 180_000 }, async () => {
    await soon(() => search.search('in:dev-ops'), 120_000).toMatchObject({ backend, messages: { length: Object.keys(TEXTS).length } });
    await settled?.();
    for (const [query, names] of Object.entries(QUERIES)) expect(await texts(query), query).toEqual(names.map((name) => TEXTS[name]));
    expect((await search.search('cafe')).messages[0]!.snippet).toEqual([
      { text: 'Crème brûlée im ', highlight: false },
      { text: 'CAFÉ', highlight: true },
      { text: ' an der Straße', highlight: false },
    ]);
  });

  test('no query is an error', async () => {
    const queries = [
      '',
      ' ',
      '"',
      '""',
      '*',
      '**a',
      'from:',
      'in:""',
      'has:wings',
      'on:9999-12-31',
      'after:9999',
      'before:2024-13-45',
      'a AND (b OR',
      '\\',
      '\0',
      '[a TO z]',
      '/.*/',
      'x'.repeat(2000),
      'a '.repeat(500),
      `from:${'é'.repeat(300)}`,
    ];
    for (const query of queries) expect((await search.search(query, { tz: 'Nowhere' })).backend, query).toBe(backend);
    await expect(search.search('a', { cursor: 'x' })).rejects.toMatchObject({ code: 'bad_request' });
  });

  test('authors, rooms, mentions, file names and paging', async () => {
    const [direct, group] = [await api.room(ann, 'direct', {}, [ben]), await api.room(ann, 'group', { name: 'Road trip' }, [ben])];
    const upload = await fetch(`${urls()[0]}/v1/rooms/${group}/files?name=Q3_forecast.txt`, {
      method: 'POST',
      headers: { authorization: `Bearer ${ann.access}` },
      body: 'numbers',
    });
    const { attachment } = (await upload.json()) as { attachment: Attachment };
    const [mention, long] = [`budget for <@${ann.id}>`, `${'filler '.repeat(300)}budget ${'filler '.repeat(300)}end`];
    await api.ask('POST', `/v1/rooms/${group}/messages`, ann, { text: 'budget attached', attachments: [attachment] });
    await api.post(ben, direct, mention);
    await api.post(ann, room, long);
    await soon(() => texts('budget')).toHaveLength(3);
    await settled?.();
    for (const filter of [`from:@${ben.name}`, 'from:"benedicte roux"', `in:@${ben.name}`, `in:${direct}`, `@${ann.name}`])
      expect(await texts(`budget ${filter}`), filter).toEqual([mention]);
    for (const query of ['budget from:me in:"road trip"', 'forecast', 'q3_forecast.txt', 'has:file'])
      expect(await texts(query), query).toEqual(['budget attached']);
    for (const query of ['budget from:nobody', 'budget in:#nowhere', 'has:image']) expect(await texts(query), query).toEqual([]);
    expect(await allHits(search, 'budget', { limit: 1 })).toEqual(await allHits(search, 'budget'));
    const [hit] = await allHits(search, `budget in:${workspace}`);
    expect(hit!.snippet.map(({ text }) => text).join('')).toMatch(/^…(filler ){5,20}budget (filler ){5,60}…$/);
  });

  test('users and visible rooms are found by name', async () => {
    const open = await api.room(ben, 'channel', { name: 'gardening', workspace, public: true }, []);
    await api.room(ben, 'channel', { name: 'garden-secret', workspace }, []);
    await soon(async () => (await search.search('gard')).rooms).toMatchObject([{ room: open, joined: false }]);
    await soon(async () => (await search.search('benedicte', { type: 'users' })).users).toMatchObject([{ id: ben.id }]);
    expect((await searchAs(urls()[0]!, eve).search('gard')).rooms).toEqual([]);
  });

  test('edits, deletions and removals apply at once', async () => {
    const [edited, deleted] = [await api.post(ann, room, 'walrus one'), await api.post(ann, room, 'walrus two')];
    await soon(() => texts('walrus', ben)).toHaveLength(2);
    await settled?.();
    expect(await texts(`walrus in:${room}`, eve)).toEqual([]);
    await expect(searchAs(urls()[0]!, null).search('walrus')).rejects.toMatchObject({ code: 'unauthenticated' });
    await api.ask('PATCH', `/v1/rooms/${room}/messages/${edited.seq}`, ann, { text: 'narwhal' });
    await api.ask('DELETE', `/v1/rooms/${room}/messages/${deleted.seq}`, ann);
    expect(await texts('walrus', ben)).toEqual([]);
    await soon(() => texts('narwhal', ben)).toEqual(['narwhal']);
    await api.ask('DELETE', `/v1/rooms/${room}/members/${ben.id}`, ann);
    expect(await texts('narwhal', ben)).toEqual([]);
    await settled?.();
    expect(await texts('narwhal')).toEqual(['narwhal']);
  });
}
