// The behaviour that every search backend must have.

import type { Attachment, SearchApi, SearchBackend, SearchOptions } from '@hubbub/sdk';
import { beforeAll, expect, test } from 'vitest';
import { Api, type Person } from './api';
import { allHits, searchAs, soon } from './search';
import { QUERIES, TEXTS } from './search-queries';

/** Writes go to the first URL and searches to the last. `settled` waits until the messages are where the backend under test holds them. */
export function searchSuite(backend: SearchBackend, urls: () => string[], settled?: () => Promise<void>): void {
  let api: Api, search: SearchApi, ann: Person, ben: Person, eve: Person, workspace: string, room: string;
  const texts = async (query: string, user: Person = ann, options?: SearchOptions): Promise<string[]> =>
    (await allHits(searchAs(urls().at(-1)!, user), query, options, backend)).map(({ message }) => message.text);

  beforeAll(async () => {
    api = new Api(urls()[0]!);
    [ann, ben, eve] = [await api.person('Ann Lee'), await api.person('Bénédicte Roux'), await api.person('Eve')];
    search = searchAs(urls().at(-1)!, ann);
    workspace = await api.room(ann, 'workspace', { name: 'Acme' }, [ben]);
    room = await api.room(ann, 'channel', { name: 'dev-ops', workspace, public: true }, [ben]);
    for (const text of Object.values(TEXTS)) await api.post(ben, room, text);
  });

  test('words, phrases, prefixes, scripts and identifiers', async () => {
    await soon(() => search.search('in:dev-ops', { limit: 200 })).toMatchObject({
      backend,
      messages: { length: Object.keys(TEXTS).length },
    });
    await settled?.();
    for (const [query, names] of Object.entries(QUERIES)) expect.soft(await texts(query), query).toEqual(names.map((name) => TEXTS[name]));
    expect((await search.search('cafe')).messages[0]!.snippet).toEqual([
      { text: 'Crème brûlée im ', highlight: false },
      { text: 'CAFÉ', highlight: true },
      { text: ' an der Straße', highlight: false },
    ]);
  });

  test('pasted text is highlighted, and found only within the type, the IDs and the permissions of the request', async () => {
    for (const sort of ['newest', 'relevance'] as const) {
      const [hit] = await allHits(search, 'bounce from:nobody', { sort });
      expect(hit!.snippet.filter(({ highlight }) => highlight)).toEqual([{ text: 'bounce from:nobody', highlight: true }]);
      expect(await texts('git push -f', ann, { sort, limit: 1 })).toHaveLength(2);
    }
    const other = await api.room(ann, 'group', {}, []);
    await api.post(ann, other, `decoy in:${room}`);
    await soon(() => texts('decoy')).toHaveLength(1);
    expect(await texts(`decoy in:${room}`)).toEqual([]);
    expect(await texts(`in:${room} bounce from:nobody`)).toEqual([TEXTS.pasted]);
    expect(await texts('bounce from:nobody', ann, { type: 'files' })).toEqual([]);
    expect(await texts('bounce from:nobody', eve)).toEqual([]);
  });

  test('the last word is a prefix while typing', async () => {
    for (const query of ['invo', 'late invo', 'invoicing', '"the invo', 'invoice OR', 'invoice -la'])
      expect(await texts(query, ann, { typing: true }), query).toEqual([TEXTS.invoices]);
    for (const query of ['invo ', 'invo late', '"invo"']) expect(await texts(query, ann, { typing: true }), query).toEqual([]);
    expect(await texts('invo')).toEqual([]);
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
      '-',
      '-"',
      'OR OR OR',
      '-a OR -b',
      '-in:nowhere -to:nobody -has:pin -is:saved',
      'a OR before:1000',
      'réalisations '.repeat(70),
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
    for (const sort of ['newest', 'relevance'] as const)
      await expect(search.search('a', { cursor: 'x', sort })).rejects.toMatchObject({ code: 'bad_request' });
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

  test('pins, reactions, threads, saved and direct messages', async () => {
    const direct = await api.room(ann, 'direct', {}, [ben]);
    const [pinned, liked] = [await api.post(ann, room, 'otter pinned'), await api.post(ann, room, 'otter liked')];
    const messages = `/v1/rooms/${room}/messages`;
    const marks = [`${messages}/${pinned.seq}/pin`, `${messages}/${liked.seq}/reactions/👍🏽`, `/v1/me/saved/${room}/${liked.seq}`];
    for (const path of marks) await api.ask('PUT', path, ann);
    await api.ask('POST', messages, ben, { text: 'otter reply', thread: { root: pinned.seq } });
    await api.post(ann, direct, 'otter sent');
    await api.post(ben, direct, 'otter received');
    await soon(() => texts('otter')).toHaveLength(5);
    await settled?.();
    const expected = {
      'has:pin': ['pinned'],
      'is:saved': ['liked'],
      'has:reaction': ['liked'],
      'has::+1:': ['liked'],
      'has:🎉': [],
      'is:thread': ['reply'],
      'is:dm': ['received', 'sent'],
      'to:me': ['received'],
      [`to:@${ben.name}`]: ['sent'],
      '-from:me -in:#dev-ops': ['received'],
      '-is:dm -is:thread -is:pinned': ['liked'],
      'has:reaction OR is:thread': ['reply', 'liked'],
    };
    for (const [filter, names] of Object.entries(expected))
      expect.soft(await texts(`otter ${filter}`), filter).toEqual(names.map((name) => `otter ${name}`));
    expect(await texts('is:saved', ben)).toEqual([]);
    for (const path of marks) await api.ask('DELETE', path, ann);
    expect(await texts('has:pin OR has:reaction OR is:saved')).toEqual([]);
  });

  test('by relevance, an old phrase beats many newer matches, and pages have each match once', async () => {
    const group = await api.room(ann, 'group', {}, []);
    const best = ['quarterly report', 'the quarterly report is in the usual folder', 'we report quarterly'];
    const rest = Array.from({ length: 105 }, (_, n) => `reports ${n} are quarterly${' too'.repeat(n % 3)}`);
    for (const text of best) await api.post(ann, group, text);
    for (const text of rest) await api.post(ann, group, text);
    await soon(() => texts('quarterly')).toHaveLength(108);
    await settled?.();
    const ranked = await texts('quarterly report', ann, { sort: 'relevance', limit: 200 });
    expect([ranked.slice(0, 3), ranked.slice(3).sort()]).toEqual([best, rest.sort()]);
    for (const limit of [26, 103]) expect(await texts('quarterly report', ann, { sort: 'relevance', limit })).toEqual(ranked);
  });

  test('public channels are searched by workspace members, except guests and banned users', async () => {
    const [guest, banned] = [await api.person('Guest'), await api.person('Banned')];
    const team = await api.room(ann, 'workspace', { name: 'Team' }, [ben, banned]);
    await api.room(eve, 'workspace', { name: 'Elsewhere' }, []);
    await api.ask('PUT', `/v1/rooms/${team}/members/${guest.id}`, ann, { role: 'guest' });
    const channel = async (name: string, isPublic: boolean): Promise<string> => {
      const id = await api.room(ann, 'channel', { name, workspace: team, public: isPublic }, [banned]);
      await api.post(ann, id, `vault ${name}`);
      await api.ask('PUT', `/v1/moderation/${id}/sanctions/${banned.id}`, ann, { kind: 'ban', reason: '' });
      return id;
    };
    const [open, old, secret] = [await channel('open', true), await channel('old', true), await channel('secret', false)];
    await api.ask('PATCH', `/v1/rooms/${old}`, ann, { name: 'old', workspace: team, public: true, archived: true });
    await soon(() => texts('vault')).toHaveLength(3);
    await soon(() => texts('vault', ben)).toEqual(['vault old', 'vault open']);
    await soon(() => texts('vault', banned)).toEqual([]);
    for (const filter of ['in:#old', `in:${old}`, `in:${team} -in:#open`])
      expect(await texts(`vault ${filter}`, ben)).toEqual(['vault old']);
    for (const filter of ['is:joined', `in:${secret}`]) expect(await texts(`vault ${filter}`, ben)).toEqual([]);
    for (const user of [guest, banned, eve])
      for (const query of ['vault', `in:${open}`, `in:${old} OR in:${secret}`])
        for (const sort of ['newest', 'relevance'] as const) expect(await texts(query, user, { sort }), user.display).toEqual([]);
    await api.ask('PATCH', `/v1/rooms/${open}`, ann, { name: 'open', workspace: team, public: false });
    expect(await texts('vault', ben)).toEqual(['vault old']);
    await api.ask('DELETE', `/v1/rooms/${team}/members/${ben.id}`, ann);
    expect(await texts('vault', ben)).toEqual([]);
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
    await api.ask('PATCH', `/v1/rooms/${room}`, ann, { name: 'dev-ops', workspace, public: false });
    await api.ask('DELETE', `/v1/rooms/${room}/members/${ben.id}`, ann);
    expect(await texts('narwhal', ben)).toEqual([]);
    await settled?.();
    expect(await texts('narwhal')).toEqual(['narwhal']);
  });
}
