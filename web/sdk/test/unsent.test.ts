// A browser keeps exactly the text that the server has not confirmed.

import * as fc from 'fast-check';
import { beforeEach, expect, test, vi } from 'vitest';
import { messageOf, withdraw } from '../src';
import { editKey } from '../src/browser';
import { FakeBrowser, FakePage } from './fake-browser';
import { advance } from './fake-client';
import { FakeServer, LATENCY_MS, ME, OTHER } from './fake-server';

const CLOSE_REVOKED = 4102;
const ROOM = 'room';
const EDIT = editKey(ROOM, 1);
let server: FakeServer;

function startServer(): void {
  server = new FakeServer();
  server.create(ROOM);
}
beforeEach(startServer);

const settle = (): Promise<unknown> => advance(25_000);
const posted = (): string[] => server.eventsOf(ROOM).flatMap((event) => messageOf(event)?.text ?? []);
const draftOf = (page: FakePage, key: string = ROOM): string => page.run(({ drafts }) => drafts.get(key));
const write = (page: FakePage, text: string, key: string = ROOM): void => page.run(({ drafts }) => drafts.set(key, text));
const post = (page: FakePage, text: string): void => void page.run(({ client }) => client.post(ROOM, text));
const storedKeys = ({ browser }: FakePage): string[] => Object.keys(browser.items).filter((key) => key.includes('.unsent/'));

async function open(browser?: FakeBrowser): Promise<FakePage> {
  const page = new FakePage(server, browser);
  page.browser.isOnline = true;
  await settle();
  return page;
}

function reload(page: FakePage): Promise<FakePage> {
  page.close();
  return open(page.browser);
}

async function withUnsentText(): Promise<FakePage> {
  const page = await open();
  page.browser.goOffline();
  post(page, 'queued');
  write(page, 'draft');
  write(page, 'edit', EDIT);
  await settle();
  return page;
}

interface Step {
  devices: readonly number[];
  action: string;
  waitMs: number;
}

const steps = fc.array<Step>(
  fc.record({
    // Both devices act at the same moment in a third of the steps, so that their uploads cross.
    devices: fc.constantFrom([0], [1], [0, 1]),
    action: fc.constantFrom('type', 'type', 'type', 'edit', 'send', 'post', 'reload', 'offline', 'online', 'drop', 'end login'),
    // A request is in flight after 3 ms, and its response after 7 ms. A draft's upload begins after a second.
    waitMs: fc.constantFrom(3, 7, 50, 1_003, 1_007, 3_000),
  }),
  { minLength: 10, maxLength: 40, size: 'max' },
);

/** The second upload reaches the server, and each socket ends before it delivers the other device's draft. Random steps rarely do this. */
const CROSSED_UPLOADS: Step[] = [
  { devices: [0], action: 'type', waitMs: 3 },
  { devices: [1], action: 'type', waitMs: 1_006 },
  { devices: [1], action: 'drop', waitMs: 3 },
  { devices: [0], action: 'drop', waitMs: 3_000 },
];

test('two devices lose no text and send none twice, through reloads, outages and ended logins', { timeout: 120_000 }, async () => {
  vi.spyOn(Math, 'random').mockReturnValue(0.5);
  const property = fc.property(steps, async (script) => {
    startServer();
    const pages = [await open(), await open()];
    const typed: string[] = [];
    const sent: string[] = [];
    const edits = ['', ''];
    const moves = script.flatMap(({ devices, action, waitMs }) =>
      devices.map((device) => ({ device, action, waitMs: device === devices.at(-1) ? waitMs : 0 })),
    );
    for (const [index, { device, action, waitMs }] of moves.entries()) {
      const page = pages[device]!;
      const word = `<${index}>`;
      if (action === 'reload') {
        page.close();
        pages[device] = new FakePage(server, page.browser);
      } else if (action === 'offline') page.browser.goOffline();
      else if (action === 'online') page.browser.isOnline = true;
      else if (action === 'drop') page.browser.disconnect();
      else if (action === 'end login') page.browser.disconnect(CLOSE_REVOKED);
      // The composer appears with the first connection.
      else if (!page.client.ready) continue;
      else if (action === 'edit') write(page, (edits[device] += word), EDIT);
      else if (action === 'type') {
        typed.push(word);
        write(page, draftOf(page) + word);
      } else {
        sent.push(action === 'send' ? draftOf(page) + word : word);
        post(page, sent.at(-1)!);
        if (action === 'send') write(page, '');
      }
      await advance(waitMs);
    }
    const reloaded = [await reload(pages[0]!), await reload(pages[1]!)];
    const draft = server.drafts.get(ROOM) ?? '';
    expect(posted().toSorted()).toEqual(sent.toSorted());
    expect(typed.filter((word) => ![...sent, draft].join().includes(word))).toEqual([]);
    for (const [device, page] of reloaded.entries()) {
      expect([draftOf(page), draftOf(page, EDIT), page.client.outbox.entries.filter(({ state }) => state !== 'acked')]).toEqual([
        draft,
        edits[device],
        [],
      ]);
      expect(storedKeys(page)).toHaveLength(edits[device] ? 1 : 0);
      page.close();
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 50, examples: [[CROSSED_UPLOADS]] });
});

test.each([
  ['confirmed', 5_000],
  ['stored without a confirmation', 1_001 + LATENCY_MS],
])('a draft that was %s does not replace its continuation on another device', async (_, openForMs) => {
  const laptop = await open();
  write(laptop, 'Notes:');
  await advance(openForMs);
  laptop.close();
  const phone = await open();
  write(phone, `${draftOf(phone)} Friday`);
  await settle();
  expect([draftOf(await reload(laptop)), draftOf(phone)]).toEqual(['Notes: Friday', 'Notes: Friday']);
});

test.each([true, false])('two drafts whose uploads cross are merged once (the later socket ends: %s)', async (socketEnds) => {
  const laptop = await open();
  const phone = await open();
  write(laptop, 'laptop');
  await advance(2);
  write(phone, 'phone');
  await advance(1_001 + LATENCY_MS);
  if (socketEnds) phone.browser.disconnect();
  await settle();
  expect([draftOf(laptop), draftOf(phone), storedKeys(laptop)]).toEqual(['laptop\nphone', 'laptop\nphone', []]);
});

test('a draft whose broadcast was lost is merged instead of overwritten', async () => {
  const page = await open();
  server.drafts.set(ROOM, 'phone');
  write(page, 'laptop');
  await settle();
  expect([draftOf(page), server.drafts.get(ROOM), storedKeys(page)]).toEqual(['phone\nlaptop', 'phone\nlaptop', []]);
});

test('a draft is cleared on the server even if its upload was reported as failed', async () => {
  const page = await open();
  server.refuse = () => 'unavailable';
  write(page, 'hello');
  await advance(1_100);
  server.drafts.set(ROOM, 'hello');
  server.refuse = () => undefined;
  write(page, '');
  await settle();
  expect(draftOf(await reload(page))).toBe('');
});

test('replaced text does not return after many failed uploads', async () => {
  const page = await open();
  write(page, 'old');
  await settle();
  server.refuse = (_, { service }) => (service === 'draft' ? 'unavailable' : undefined);
  for (let version = 1; version <= 60; version++) {
    write(page, `new ${version}`);
    await advance(1_100);
    expect(draftOf(page)).toBe(`new ${version}`);
  }
});

test('a draft that another device clears as soon as it arrives stays cleared', async () => {
  const laptop = await open();
  const phone = await open();
  write(laptop, 'hello');
  await advance(1_001 + 2 * LATENCY_MS);
  expect(draftOf(phone)).toBe('hello');
  write(phone, '');
  await settle();
  expect([draftOf(laptop), draftOf(phone)]).toEqual(['', '']);
});

test('a sign-out tells a mounted composer that its draft is erased', async () => {
  const page = await withUnsentText();
  let shown = draftOf(page);
  page.drafts.on('change', () => (shown = draftOf(page)));
  void page.run(({ client }) => client.auth.logOut());
  expect(shown).toBe('');
});

test('a draft that is cleared during its upload stays cleared', async () => {
  const page = await open();
  write(page, 'hello');
  await advance(1_001);
  write(page, '');
  await settle();
  expect([draftOf(page), server.drafts.get(ROOM), storedKeys(page)]).toEqual(['', '', []]);
});

test('a draft stays in its field when the room is encrypted, and is then never uploaded', async () => {
  const page = await open();
  write(page, 'plain');
  await settle();
  server.broadcast(ROOM, { event: server.append(ROOM, { encryption_enabled: {} } as never) });
  await settle();
  write(page, `${draftOf(page)} secret`);
  await settle();
  expect([draftOf(page), server.drafts.get(ROOM)]).toEqual(['plain secret', 'plain']);
});

test('a message that another tab has sent is not sent again', async () => {
  const first = await withUnsentText();
  first.client.stop();
  await open(first.browser);
  first.run(({ client }) => client.start());
  await settle();
  expect(posted()).toEqual(['queued']);
});

test.each(['a sign-out', "another user's sign-in"])('%s erases unsent text', async (cause) => {
  let page = await withUnsentText();
  if (cause === 'a sign-out') void page.run(({ client }) => client.auth.logOut());
  else server.user = OTHER;
  await settle();
  page = await reload(page);
  server.user = ME;
  page = await reload(page);
  expect([posted(), draftOf(page), storedKeys(page)]).toEqual([[], '', []]);
});

test('users of another server on the same origin erase nothing', async () => {
  const page = await withUnsentText();
  page.close();
  page.browser.isOnline = true;
  const elsewhere = new FakeServer();
  elsewhere.user = OTHER;
  const other = new FakePage(elsewhere, page.browser, true, 'http://elsewhere');
  await settle();
  void other.run(({ client }) => client.auth.logOut());
  await settle();
  const next = await open(page.browser);
  expect([posted(), draftOf(next), draftOf(next, EDIT)]).toEqual([['queued'], 'draft', 'edit']);
});

test.each([true, false])('text that 0.6.0 stored opens, and a sign-out erases it (own: %s)', async (isOwn) => {
  const browser = new FakeBrowser();
  const user = isOwn ? ME : OTHER;
  browser.items.setItem('hubbub-chat.unsent', user);
  browser.items.setItem(`hubbub-chat.unsent/${user}/${EDIT}`, '{"text":"edit","replaces":[]}');
  const page = await open(browser);
  expect([draftOf(page, EDIT), storedKeys(page).length]).toEqual([isOwn ? 'edit' : '', 1]);
  void page.run(({ client }) => client.auth.logOut());
  expect(storedKeys(page)).toEqual([]);
});

test.each([true, false])('a client that reconnects as another user drops its drafts (persist: %s)', async (persist) => {
  const page = new FakePage(server, undefined, persist);
  await settle();
  page.browser.goOffline();
  write(page, 'private');
  server.user = OTHER;
  page.browser.isOnline = true;
  await settle();
  expect([page.client.rooms.me, draftOf(page), server.drafts.get(ROOM)]).toEqual([OTHER, '', undefined]);
});

test('an edit that is refused after a reload becomes a draft', async () => {
  const page = await open();
  page.browser.goOffline();
  void page.run(({ client }) => client.edit(ROOM, 1, 'too late'));
  await settle();
  server.refuse = (name) => (name === 'edit' ? 'forbidden' : undefined);
  expect(draftOf(await reload(page), EDIT)).toBe('too late');
});

test.each([true, false])('text from before the first connection is sent (storage forbidden: %s)', async (forbidsStorage) => {
  const page = new FakePage(server, Object.assign(new FakeBrowser(), { forbidsStorage }));
  post(page, 'early');
  write(page, 'draft');
  await settle();
  expect([posted(), server.drafts.get(ROOM)]).toEqual([['early'], 'draft']);
});

/** The laptop's upload reaches the server, and its tab is closed before the reply. */
async function withLostReply(): Promise<{ laptop: FakePage; phone: FakePage }> {
  const laptop = await open();
  const phone = await open();
  write(laptop, 'Book the room ');
  await advance(1_001 + LATENCY_MS);
  laptop.close();
  await settle();
  expect([draftOf(phone), storedKeys(laptop).length]).toEqual(['Book the room ', 1]);
  return { laptop, phone };
}

test.each(['', 'Next topic'])('a draft that another device has sent does not return after a lost reply (new draft: "%s")', async (next) => {
  const { laptop, phone } = await withLostReply();
  for (let count = 0; count < 250; count++) server.append(ROOM, { message: { text: 'Filler' } });
  post(phone, 'Book the room');
  write(phone, next);
  await settle();
  const reopened = await open(laptop.browser);
  expect([draftOf(reopened), draftOf(phone), storedKeys(reopened)]).toEqual([next, next, []]);
});

test('a draft whose upload failed survives an earlier message with its text, and later ones without it', async () => {
  const laptop = await open();
  post(laptop, 'Thanks');
  await settle();
  server.refuse = (_, { service }) => (service === 'draft' ? 'unavailable' : undefined);
  write(laptop, 'Thanks');
  await advance(1_100);
  laptop.close();
  server.refuse = () => undefined;
  post(await open(), 'Something else');
  await settle();
  expect([draftOf(await open(laptop.browser)), server.drafts.get(ROOM)]).toEqual(['Thanks', 'Thanks']);
});

test('a withdrawn message is not sent after a reload', async () => {
  const page = await withUnsentText();
  post(page, 'kept');
  const withdrawn = page.run(({ client }) => withdraw(client.outbox, client.outbox.entries[0]!.cmid));
  await settle();
  await reload(page);
  expect([await withdrawn, posted()]).toEqual([true, ['kept']]);
});

test('a message that another tab has sent cannot be withdrawn', async () => {
  const first = await withUnsentText();
  first.client.stop();
  await open(first.browser);
  const withdrawn = first.run(({ client }) => withdraw(client.outbox, client.outbox.entries[0]!.cmid));
  await settle();
  expect([await withdrawn, posted()]).toEqual([false, ['queued']]);
});

test('a withdrawn message also leaves another tab that had loaded it', async () => {
  const listeners: ((event: { key: string }) => void)[] = [];
  vi.stubGlobal('addEventListener', (name: string, listener: () => void) => name === 'storage' && listeners.push(listener));
  const first = await open();
  const second = await open(first.browser);
  first.browser.goOffline();
  post(first, 'mistake');
  await settle();
  void second.run(({ client }) => client.outbox.reload());
  await settle();
  expect(second.client.outbox.entries).toHaveLength(1);
  const setItem = vi.spyOn(Object.getPrototypeOf(first.browser.items) as Storage, 'setItem');
  void first.run(({ client }) => withdraw(client.outbox, client.outbox.entries[0]!.cmid));
  await settle();
  for (const [key] of setItem.mock.calls) second.run(() => listeners.at(-1)!({ key }));
  setItem.mockRestore();
  first.browser.isOnline = true;
  await settle();
  expect([second.client.outbox.entries, posted(), storedKeys(first)]).toEqual([[], [], []]);
});

test('a sent draft does not return if the history request fails at first', async () => {
  const { laptop, phone } = await withLostReply();
  post(phone, 'Book the room');
  write(phone, '');
  await settle();
  const reopened = new FakePage(server, laptop.browser);
  vi.spyOn(reopened.client.connection, 'history').mockRejectedValueOnce(new Error('unavailable'));
  await settle();
  expect([draftOf(reopened), draftOf(phone), storedKeys(reopened)]).toEqual(['', '', []]);
});
