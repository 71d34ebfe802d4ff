// Every table has the fate that docs/reference/data.md declares. The tests share one node and run in order.

import { unzipSync } from 'fflate';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { runCommand } from '../src/command';
import { Importer, slackExport } from '../src/importer';
import { filesWith, SETTINGS } from '../src/marker';
import { ModelServer } from '../src/model-server';
import { HubbubNode } from '../src/node';
import { deleteAccount, exportData, untilErased } from '../src/privacy';
import { Actor } from './support/actor';
import { declaredFates, scanWords, type Fate, type Removal } from './support/fates';
import { Mailbox } from './support/mailbox';
import { EVENT_FIELDS, plantAccounts, plantMessages, plantRooms, type Fixture, type Markers } from './support/planter';

const MARKERS: Record<Removal, Markers> = {
  Erasure: { gone: 'zq7user', kept: 'zq8user' },
  'Room deletion': { gone: 'zq7room', kept: 'zq8room' },
  Retention: { gone: 'zq7aged', kept: 'zq8aged' },
};
/** Tables with text that no request can put a marker into, each with the reason. */
const EXEMPT: Record<string, string> = { UserSearch: 'written only by earlier releases' };
const SCANNING = { interval: 2000 };

const fates = declaredFates();
const tablesWhere = (matches: (fate: Fate) => boolean) => fates.filter(matches).map(({ Table }) => Table);
const textTables = tablesWhere(({ Table, Text }) => Text === 'Yes' && !(Table in EXEMPT));
const textTablesWhere = (removal: Removal, cell: RegExp) =>
  tablesWhere((fate) => textTables.includes(fate.Table) && cell.test(fate[removal]));
const without = (tables: Iterable<string>, others: Iterable<string>) => [...tables].filter((table) => ![...others].includes(table));

let node: HubbubNode, model: ModelServer, mailbox: Mailbox, fixture: Fixture;
/** The tables in which any scan found a marker. */
const marked = new Set<string>();

beforeAll(async () => {
  [model, mailbox] = [await ModelServer.start(), await Mailbox.start()];
  node = await HubbubNode.start([], { ...SETTINGS, ...model.env, ...mailbox.env });
  const admin = await Actor.signUp(node.url, 'Admin');
  await admin.assistant();
  fixture = { admin, key: await admin.apiKey('users', 'rooms'), model, mailbox };
});
afterAll(async () => {
  model?.stop();
  mailbox?.stop();
  await node?.stop();
});

/** Scans for both markers, and for each event field. */
async function scan(removal: Removal) {
  const { gone, kept } = MARKERS[removal];
  const found = await scanWords(node, [gone, kept, ...EVENT_FIELDS.map((field) => gone + field)]);
  const tables = (word: string) => Object.keys(found[word]!.tables);
  for (const table of [...tables(gone), ...tables(kept)]) marked.add(table);
  const fields = EVENT_FIELDS.filter((field) => tables(gone + field).includes('History'));
  return { gone: tables(gone), kept: tables(kept), fields, matches: found[gone]! };
}

/** Waits until every table that the removal concerns has held a marker. A document's text moves from its log to its snapshot. */
async function untilPlanted(removal: Removal): Promise<void> {
  const [gone, kept] = [new Set<string>(), new Set<string>()];
  await vi.waitFor(async () => {
    const found = await scan(removal);
    for (const table of found.gone) gone.add(table);
    for (const table of found.kept) kept.add(table);
    expect(found.fields).toEqual(EVENT_FIELDS);
    const unmarked = [...without(textTablesWhere(removal, /^Removed/), gone), ...without(textTablesWhere(removal, /^Keeps/), kept)];
    expect(unmarked, 'tables that support/planter.ts must write a marker to').toEqual([]);
  }, SCANNING);
}

/** A membership change deletes a room's summary, and only the next read stores it again. */
const CACHES = ['RoomHeads'];

async function untilRemoved(removal: Removal): Promise<void> {
  await vi.waitFor(async () => {
    const { kept, fields, matches } = await scan(removal);
    expect({
      notRemoved: matches.tables,
      fields,
      files: matches.files,
      keptButNotDeclared: without(kept, textTablesWhere(removal, /^Keeps|^$/)),
      declaredButNotKept: without(textTablesWhere(removal, /^Keeps/), [...kept, ...CACHES]),
    }).toEqual({ notRemoved: {}, fields: [], files: 0, keptButNotDeclared: [], declaredButNotKept: [] });
  }, SCANNING);
}

test('an export has every declared entry, and erasure removes the text of the account', async () => {
  const { author, managed } = await plantAccounts(fixture, MARKERS.Erasure);
  const users = [{ id: 'U1', name: 'lin', profile: { email: `${MARKERS.Erasure.gone}@example.org` } }];
  const { authors } = await new Importer(node.url, fixture.admin).run({ ...slackExport([]), 'users.json': users });
  await untilPlanted('Erasure');
  const archive = unzipSync(new Uint8Array(await (await fetch(await exportData(node.url, author))).arrayBuffer()));
  expect.soft(without(new Set(fates.flatMap(({ Export }) => Export || [])), Object.keys(archive))).toEqual([]);
  expect.soft(Object.keys(archive)).toContain('hidden_rooms.json');

  await untilErased(node.url, await deleteAccount(node.url, author));
  for (const user of [managed, authors[0]!.user]) await untilErased(node.url, await fixture.admin.ask(`DELETE /admin/users/${user}`));
  await untilRemoved('Erasure');
});

test('deleting a workspace, a channel or a group removes its text', async () => {
  const { author, rooms } = await plantRooms(fixture, MARKERS['Room deletion']);
  await untilPlanted('Room deletion');
  for (const room of rooms) await author.ask(`DELETE /rooms/${room}`);
  await untilRemoved('Room deletion');
});

test('retention removes the text of expired events', async () => {
  const { author, rooms } = await plantMessages(fixture, MARKERS.Retention);
  await untilPlanted('Retention');
  for (const room of rooms) await author.ask(`PATCH /rooms/${room}/retention`, { max_age_s: 1 });
  await untilRemoved('Retention');
});

test('exactly the tables that declare text have held a marker', () => {
  expect(textTables).toContain('History');
  expect({ unmarked: without(textTables, marked), undeclared: without(marked, textTables) }).toEqual({ unmarked: [], undeclared: [] });
});

test("after a scrub, removed text is in neither the journal nor the store's files", async () => {
  await node.end();
  await runCommand(node, ['store', 'scrub']);
  const words = Object.values(MARKERS).flatMap(({ gone, kept }) => [gone, kept]);
  const found = await scanWords(node, words);
  for (const { gone, kept } of Object.values(MARKERS)) {
    const { journal, deleted_keys, store } = found[gone]!;
    expect.soft({ journal, deleted_keys, store }, gone).toEqual({ journal: 0, deleted_keys: {}, store: { plain: 0, encrypted: 0 } });
    expect(found[kept]!.store.plain, kept).toBeGreaterThan(0);
  }
  // The search index drops other deleted messages within hours, so only erasure can be checked there.
  expect(found[MARKERS.Erasure.gone]!.index).toBe(0);
  expect(filesWith(node.directory, MARKERS.Erasure.gone)).toEqual([]);
});
