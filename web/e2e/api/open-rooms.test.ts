// Viewers of open rooms over the socket, mostly through the SDK's `RoomViewer`.
// @module-tag quick

import { randomUUID } from 'node:crypto';
import { ServerClient, uuidv7, type RoomAccess, type RoomAccessSettings } from '@hubbub/sdk';
import { RoomViewer, type RoomViewerOptions } from '@hubbub/sdk/viewer';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Backend, range } from '../src/backend';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { until } from '../src/notified';
import { Actor } from './support/actor';
import { Peer } from './support/peer';

const OPEN: RoomAccess = { viewers: 'anyone', post: true, react: true };
let backend: Backend;
let url: string;

beforeAll(async () => {
  backend = await Backend.start({ HUBBUB_LIMITS_ANONYMOUS_REQUESTS_PER_MINUTE: '100000' });
  url = backend.node.url;
});
afterAll(() => backend.stop());

async function account(display: string, server: ServerClient = backend.server) {
  const { id } = await server.upsertUser({ external_id: randomUUID(), display });
  const { access } = await server.issueToken(id);
  return { id, access, getToken: () => access };
}

async function openRoom(access: Partial<RoomAccessSettings> = OPEN, server: ServerClient = backend.server) {
  const [name, host] = [randomUUID(), await account('Host', server)];
  const room = (await server.ensureRoom({ external_id: name, owner: host.id })).id;
  await until(() => server.setAccess(room, access));
  const post = async (text: string) => (await server.post({ room, user: host.id, text })).seq;
  const postMany = async (count: number) => {
    const results = await server.postBatch(range(1, count).map((n) => ({ room, user: host.id, text: `message ${n}` })));
    expect(results.failed).toBe(0);
    return (await server.history(room)).head;
  };
  return { room, name, host, post, postMany };
}

/** Starts a viewer and waits for the outcome of its first subscription. */
async function view(options: Partial<RoomViewerOptions>) {
  const viewer = new RoomViewer({ url, ...options });
  const seqs: number[] = [];
  viewer.on('event', ({ seq }) => seqs.push(seq));
  onTestFinished(() => viewer.stop());
  viewer.start();
  await eventually(() => viewer.state).not.toBe('connecting');
  return Object.assign(viewer, { seqs, lines: () => viewer.messages.map(({ author, text }) => `${author}: ${text}`) });
}

const viewTotals = (options: Partial<RoomViewerOptions>) => view({ reactions: 'totals', ...options });

test('an anonymous viewer gets recent messages, then live ones, by id or by name, and nothing is stored', async () => {
  const { room, name, post } = await openRoom();
  const first = await post('before');
  const viewers = [await view({ room }), await view({ name })];
  for (const viewer of viewers) expect([viewer.room, viewer.access, viewer.lines()]).toEqual([room, OPEN, ['Host: before']]);
  expect(await post('after')).toBe(first + 1);
  for (const viewer of viewers) await eventually(() => viewer.lines()).toEqual(['Host: before', 'Host: after']);
  expect(viewers[0]!.seqs).toEqual([first + 1]);
  await eventually(() => viewers[0]!.viewers).toBe(2);
});

test("viewers learn what the room's type and posting limits deny, at the start and after each change", async () => {
  const { server } = backend;
  const { moderation } = new ServerClient({
    base: url,
    apiKey: backend.node.command(['apikey', 'create', '--scopes', 'moderation']).trim(),
  });
  const { room } = await openRoom();
  await server.putRoomType('stage', { guest: { deny: ['react', 'call'] } });
  await server.updateRoom(room, { room_type: 'stage' });
  const viewer = await viewTotals({ room });
  const denied = () => viewer.roomOptions?.denied;
  expect(denied()).toEqual(['react']);

  await server.putRoomType('stage', { member: { deny: ['delete'] } });
  await eventually(denied).toEqual(['delete']);
  await moderation.setPostingLimits(room, { slow_mode_seconds: 0, announcement_only: true });
  await eventually(denied).toEqual(['post', 'edit', 'delete']);
  await server.updateRoom(room, { room_type: '' });
  await eventually(denied).toEqual(['post', 'edit']);
  expect((await viewTotals({ room })).roomOptions).toEqual(viewer.roomOptions);
  await moderation.setPostingLimits(room, { slow_mode_seconds: 60, announcement_only: false });
  await eventually(denied).toBeUndefined();
});

test('each policy admits the callers of its level and below', async () => {
  const [user, other] = [await account('Ada'), await openRoom()];
  const { room } = await openRoom({ viewers: 'closed' });
  const { token } = await backend.server.createViewerToken(room);
  const outcomes: Record<string, string[]> = {};
  for (const viewers of ['closed', 'token', 'signed_in', 'anyone'] as const) {
    await backend.server.setAccess(room, { viewers });
    const callers = await Promise.all([view({ room, token }), view({ room, getToken: user.getToken }), view({ room })]);
    outcomes[viewers] = callers.map(({ state }) => state);
  }
  expect(outcomes).toEqual({
    closed: ['closed', 'closed', 'closed'],
    token: ['live', 'closed', 'closed'],
    signed_in: ['live', 'live', 'closed'],
    anyone: ['live', 'live', 'live'],
  });
  await backend.server.setAccess(other.room, { viewers: 'token' });
  expect((await view({ room: other.room, token })).state).toBeOneOf(['closed', 'expired']);
  expect((await view({ name: 'no such room' })).state).toBe('closed');
});

test('a refused token is renewed if the viewer can get another', async () => {
  const { room } = await openRoom({ viewers: 'token' });
  const { token } = await backend.server.createViewerToken(room, { seconds: 60 });
  expect((await view({ room, token: 'invalid' })).state).toBe('expired');
  expect((await view({ room, token: 'invalid', getViewerToken: () => token })).state).toBe('live');
  await backend.server.setAccess(room, OPEN);
  const tokens = ['invalid', (await account('Ada')).access];
  expect((await view({ room, getToken: () => tokens.shift()! })).state).toBe('live');
  expect((await view({ room, getToken: () => 'invalid' })).state).toBe('expired');
});

test("a signed-in viewer posts, edits, reacts and deletes without joining, and a moderator's deletion reaches everyone", async () => {
  const { room, host, post } = await openRoom();
  const [ada, welcome] = [await account('Ada'), await post('welcome')];
  const [writer, reader] = [await view({ room, getToken: ada.getToken }), await view({ room })];
  const [first, second] = await Promise.all([writer.post('one'), writer.post({ text: 'two', reply: welcome })]);
  await Promise.all([writer.edit(first, 'uno'), writer.react(welcome, '👍')]);
  await eventually(() => reader.messages).toMatchObject([
    { reactions: [{ emoji: '👍', users: [ada.id] }] },
    { author: 'Ada', text: 'uno', edited: true },
    { author: 'Ada', message: { reply: welcome } },
  ]);
  // A later viewer gets the same messages, but never the text that was edited out.
  const current = reader.messages.with(1, { ...reader.messages[1]!, message: { text: 'uno', rewritten: true } });
  expect((await view({ room })).messages).toEqual(current);
  await expect(writer.delete(welcome)).rejects.toMatchObject({ code: 'forbidden' });
  await writer.delete(first);
  await backend.server.deleteMessage(room, second);
  for (const viewer of [writer, reader, await view({ room })]) await eventually(() => viewer.lines()).toEqual(['Host: welcome']);
  expect((await backend.server.members(room)).members.map(({ user }) => user)).toEqual([host.id]);
});

test('the policy, slow mode and a ban refuse a viewer', async () => {
  const { room, post } = await openRoom({ viewers: 'signed_in' });
  const [ada, welcome] = [await account('Ada'), await post('welcome')];
  const viewer = await view({ room, getToken: ada.getToken });
  await expect(viewer.post('no')).rejects.toMatchObject({ code: 'forbidden' });
  await expect(viewer.react(welcome, '👍')).rejects.toMatchObject({ code: 'forbidden' });
  await backend.server.setAccess(room, OPEN);
  await eventually(() => viewer.access).toEqual(OPEN);
  const { moderation } = new ServerClient({
    base: backend.node.url,
    apiKey: backend.node.command(['apikey', 'create', '--scopes', 'moderation']).trim(),
  });
  await moderation.setPostingLimits(room, { slow_mode_seconds: 600, announcement_only: false });
  await viewer.post('first');
  await expect(viewer.post('second')).rejects.toMatchObject({ code: 'forbidden', retryAfterMs: expect.any(Number) });
  await moderation.sanction(room, ada.id, { kind: 'ban' });
  await eventually(() => viewer.state).toBe('banned');
  expect((await view({ room, getToken: ada.getToken })).state).toBe('banned');
});

test('narrowing the policy ends the subscriptions that it no longer admits', async () => {
  const { room, post } = await openRoom();
  const [anonymous, signedIn] = [await Peer.open(url), await view({ room, getToken: (await account('Ada')).getToken })];
  await anonymous.request('subscribe', { room });
  await backend.server.setAccess(room, { viewers: 'signed_in' });
  const secret = await post('for users');
  await eventually(() => anonymous.all('unsubscribed')).toEqual([{ room, reason: 'closed' }]);
  await eventually(() => signedIn.lines()).toEqual(['Host: for users']);
  expect(await anonymous.request('history', { room })).not.toBe('history');
  expect(anonymous.seqs).not.toContain(secret);
  await backend.server.setAccess(room, { viewers: 'closed' });
  await eventually(() => signedIn.state).toBe('closed');
});

test(
  'a short gap is resumed; a long one is fetched, or skipped on request; older pages reach the start',
  { tags: 'extended' },
  async () => {
    const { room, post, postMany } = await openRoom();
    const start = await post('start');
    const [complete, skipping] = [await view({ room }), await view({ room, skipAhead: true })];
    const skips: unknown[] = [];
    skipping.on('skipped', (gap) => skips.push(gap));
    const missed = async (count: number) => {
      for (const viewer of [complete, skipping]) viewer.stop();
      const head = await postMany(count);
      for (const viewer of [complete, skipping]) viewer.start();
      for (const viewer of [complete, skipping]) await eventually(() => viewer.messages.at(-1)?.seq).toBe(head);
      return head;
    };
    const [short, long] = [await missed(5), await missed(520)];
    expect(complete.seqs).toEqual(range(start + 1, long));
    expect(complete.messages).toHaveLength(200);
    expect([skipping.seqs, skips]).toEqual([range(start + 1, short), [{ from: short + 1, to: long }]]);
    while (skipping.hasOlder) await skipping.loadOlder();
    expect(skipping.messages.map(({ seq }) => seq)).toEqual(range(start, long));
  },
);

test('an anonymous connection only reads, and viewers get no typing, signals or receipts from members', async () => {
  const { room, host, post } = await openRoom();
  const member = await account('Ben');
  await backend.server.changeMembers(room, { add: [{ user: member.id }] });
  const [anonymous, signedIn] = [await Peer.open(url), await Peer.open(url, (await account('Ada')).access)];
  for (const viewer of [anonymous, signedIn]) expect(await viewer.request('subscribe', { room })).toBe('ok');
  expect(await anonymous.request('post', { room, cmid: uuidv7(), after: 0, text: 'no' })).toBe('unauthenticated');
  expect(await anonymous.request('messages', { room: (await openRoom({ viewers: 'closed' })).room })).not.toBe('messages');

  const [sender, control] = [await Peer.open(url, member.access), await Peer.open(url, host.access)];
  const seq = await post('hello');
  sender.send({ typing: { room, on: true } });
  sender.send({ signal: { room, kind: 'wave', data: '' } });
  await sender.request('read', { room, seq, ordinal: 1 });
  const ephemeral = (peer: Peer) => (['typing', 'signal', 'read'] as const).filter((type) => peer.all(type).length > 0);
  await eventually(() => ephemeral(control)).toEqual(['typing', 'signal', 'read']);
  const last = await post('last');
  for (const viewer of [anonymous, signedIn]) await eventually(() => viewer.seqs).toEqual([seq, last]);
  expect([anonymous, signedIn].flatMap((viewer) => [...ephemeral(viewer), ...viewer.all('online')])).toEqual([]);

  expect(await signedIn.request('unsubscribe', { room })).toBe('ok');
  const unseen = await post('unseen');
  await eventually(() => anonymous.seqs).toContain(unseen);
  await signedIn.request('ping');
  expect(signedIn.seqs).toEqual([seq, last]);
});

test('a refused first subscribe closes the connection, and a member who subscribes gets each event once', async () => {
  const { room, name, host, post } = await openRoom();
  const [unknown, ambiguous] = [await Peer.open(url), await Peer.open(url)];
  expect([await unknown.request('subscribe', { room: uuidv7() }), await unknown.closed]).toEqual(['not_found', 4101]);
  expect([await ambiguous.request('subscribe', { room, name }), await ambiguous.closed]).toEqual(['bad_request', 4100]);
  const member = await Peer.open(url, host.access);
  await member.request('subscribe', { room });
  const posted = [await post('one'), await post('two')];
  await eventually(() => member.seqs).toEqual(posted);
});

test('anonymous connections and requests are limited per address, and signed-in ones are not', { tags: 'extended' }, async () => {
  const limited = await Backend.start({ HUBBUB_LIMITS_ANONYMOUS_PER_ADDRESS_MAX: '2', HUBBUB_LIMITS_ANONYMOUS_REQUESTS_PER_MINUTE: '16' });
  onTestFinished(() => limited.stop());
  const { room } = await openRoom(OPEN, limited.server);
  const open = (token?: string) => Peer.open(limited.node.url, token);
  const [first, second, third] = [await open(), await open(), await open()];
  for (const peer of [first, second]) expect(await peer.request('subscribe', { room })).toBe('ok');
  expect([await third.request('subscribe', { room }), await third.closed]).toEqual(['too_many_connections', 4005]);
  const user = await open((await account('Ada', limited.server)).access);
  expect(await user.request('subscribe', { room })).toBe('ok');
  second.close();
  expect((await view({ url: limited.node.url, room })).state).toBe('live');

  const pages = (peer: Peer) => Promise.all(range(1, 12).map(() => peer.request('history', { room })));
  expect(new Set(await pages(first))).toEqual(new Set(['history', 'rate_limited']));
  expect(new Set(await pages(user))).toEqual(new Set(['history']));
});

test(
  'on three nodes viewers are counted together, move when their node shuts down, and all lose a closed room',
  { tags: 'cluster' },
  async () => {
    const cluster = await Group.start(3);
    onTestFinished(() => cluster.stop());
    const { urls } = cluster;
    const server = new ServerClient({ base: urls, apiKey: cluster.command(0, ['apikey', 'create']).trim(), retries: 10 });
    const { room, post } = await openRoom(OPEN, server);
    const start = await post('start');
    const { getToken } = await account('Ada', server);
    // Makes each viewer start at its first address.
    const random = vi.spyOn(Math, 'random').mockReturnValue(0.999);
    onTestFinished(() => random.mockRestore());
    const writer = await view({ url: urls.toReversed(), room, getToken });
    const viewers = [writer, ...(await Promise.all(range(0, 2).map((n) => view({ url: [...urls.slice(n), ...urls.slice(0, n)], room }))))];
    for (const viewer of viewers) await eventually(() => viewer.viewers).toBe(4);

    const texts = range(1, 20).map(String);
    const stopped = cluster.end(2);
    for (const text of texts) await writer.post(text);
    await stopped;
    const head = await writer.post('end');
    const expected = ['Host: start', ...[...texts, 'end'].map((text) => `Ada: ${text}`)];
    for (const viewer of viewers) await eventually(() => viewer.lines()).toEqual(expected);
    for (const viewer of viewers) expect(viewer.seqs).toEqual(range(start + 1, head));
    await server.setAccess(room, { viewers: 'closed' });
    for (const viewer of viewers) await eventually(() => viewer.state).toBe('closed');
  },
);

test('floating reactions are summed for viewers, and add no event', async () => {
  const { room } = await openRoom();
  const watcher = await Peer.open(url);
  expect(await watcher.request('subscribe', { room })).toBe('ok');
  const request = { room, service: 'floating_reactions', data: JSON.stringify({ counts: { '🎉': 3 } }) };
  expect(await watcher.request('rpc', request)).toBe('unauthenticated');
  for (const name of ['Ada', 'Ben']) {
    const sender = await Peer.open(url, (await account(name)).access);
    expect(await sender.request('rpc', request)).toBe('rpc');
  }
  const ticks = () => watcher.all('signal').map(({ data }) => (JSON.parse(data) as { counts: Record<string, number> }).counts);
  await eventually(() => ticks().reduce((sum, counts) => sum + counts['🎉']!, 0)).toBe(6);
  expect(watcher.seqs).toEqual([]);
});

test('a late viewer gets old pins and totals, knows its own reactions, and resumes with the totals that it missed', async () => {
  const { room, host, post, postMany } = await openRoom();
  const [ada, ben, rules] = [await account('Ada'), await account('Ben'), await post('rules')];
  const owner = new Actor(url, host);
  await owner.ask(`PUT /rooms/${room}/messages/${rules}/pin`);
  const last = await postMany(60);
  const early = await viewTotals({ room, getToken: ada.getToken });
  await Promise.all([early.react(rules, '👍'), early.react(last, '🎉')]);
  await eventually(() => early.pins).toMatchObject([{ text: 'rules', author: 'Host', reactions: [{ count: 1, own: true }] }]);

  const late = await viewTotals({ room, getToken: ben.getToken });
  expect(late.lines()).not.toContain('Host: rules');
  await eventually(() => late.pins).toMatchObject([{ seq: rules, reactions: [{ emoji: '👍', count: 1, own: false }] }]);
  early.stop();
  await late.react(last, '🎉');
  const next = await post('next');
  early.start();
  await eventually(() => early.messages.at(-2)?.reactions).toMatchObject([{ emoji: '🎉', count: 2, own: true }]);
  expect(early.seqs).toEqual([next]);
  await owner.ask(`DELETE /rooms/${room}/messages/${rules}/pin`);
  await eventually(() => late.pins).toEqual([]);
});

test('a program that lists who reacted gets their IDs without an option', async () => {
  const [{ room, post }, ada, ben] = [await openRoom(), await account('Ada'), await account('Ben')];
  const seq = await post('Goal');
  const like = async ({ getToken }: typeof ada) => (await viewTotals({ room, getToken })).react(seq, '👍');
  await like(ada);
  const viewer = new RoomViewer({ url, room });
  let users: string[] | undefined;
  viewer.on('change', () => (users = viewer.messages[0]?.reactions[0]?.users));
  viewer.start();
  onTestFinished(() => viewer.stop());
  await eventually(() => viewer.state).toBe('live');
  expect(users).toEqual([ada.id]);
  await like(ben);
  await eventually(() => users).toEqual([ada.id, ben.id]);
});

test('a viewer that gets totals still delivers every message of a long gap', async () => {
  const { room, post, postMany } = await openRoom();
  const start = await post('start');
  const viewer = await viewTotals({ room });
  viewer.stop();
  const head = await postMany(520);
  viewer.start();
  await eventually(() => viewer.seqs).toEqual(range(start + 1, head));
});

test(
  "a viewer gets the room's custom data, signals and floating reactions, reports, and is told when the budget is spent",
  { tags: 'extended' },
  async () => {
    const { room, post } = await openRoom({ ...OPEN, show_custom: true, budget: { messages_per_second: 1, bytes_per_second: 1_000 } });
    const [{ server }, seq] = [backend, await post('report me')];
    const viewer = await viewTotals({ room, getToken: (await account('Ada')).getToken });
    const received: unknown[] = [];
    viewer.on('signal', (signal) => received.push(signal));
    viewer.on('floatingReactions', (counts) => received.push(counts));
    await server.setRoomCustom(room, { score: '1:0' });
    await eventually(() => viewer.custom).toEqual({ score: '1:0' });
    await server.signalRoom(room, { kind: 'app.goal', data: '7' });
    await eventually(() => received).toEqual([{ kind: 'app.goal', data: '7' }]);
    await Promise.all([viewer.sendFloatingReaction('🎉'), viewer.sendFloatingReaction('🎉')]);
    await eventually(() => received.at(-1)).toEqual({ '🎉': 2 });
    await server.sendFloatingReactions(room, { counts: { '👍': 250 } });
    await eventually(() => received.at(-1)).toEqual({ '👍': 250 });

    await viewer.report(seq, 'spam');
    expect(await new Actor(url, backend.admin).read('/reports')).toContain(room);
    await viewer.post('first');
    await expect(viewer.post('second')).rejects.toMatchObject({ reason: 'over_budget', retryAfterMs: expect.any(Number) });
  },
);

test('each kind of viewer downloads an attachment while the room shows them', async () => {
  const [{ server }, { room, host }, { getToken }] = [backend, await openRoom(), await account('Ada')];
  const { attachment } = await server.as(host.id).upload(room, 'slides.txt', new TextEncoder().encode('Slide 1'));
  const { seq } = await server.as(host.id).post(room, { text: 'Slides', attachments: [attachment] });
  const link = async (options: Partial<RoomViewerOptions>) => (await viewTotals({ room, ...options })).attachmentUrl(seq, attachment.id);
  const download = async (address: string) => {
    const response = await fetch(address);
    return response.ok ? response.text() : response.status;
  };
  const open = await link({});
  expect(await download(open)).toBe(404);

  const { token } = await server.createViewerToken(room);
  const kinds = [
    ['anyone', {}],
    ['signed_in', { getToken }],
    ['token', { token }],
  ] as const;
  for (const [viewers, options] of kinds) {
    await server.setAccess(room, { viewers, show_attachments: true });
    const address = await link(options);
    await eventually(() => download(address)).toBe('Slide 1');
  }
  await eventually(() => download(open)).toBe(404);
});

test("a tenant's room is found by its workspace and name, or by its name and a token", async () => {
  const [workspace, name] = [randomUUID(), randomUUID()];
  await backend.server.ensureRoom({ external_id: workspace, kind: 'workspace', settings: { name: 'Acme' } });
  const tenant = new ServerClient({ base: url, apiKey: backend.apiKey, workspace });
  const { id: room } = await tenant.ensureRoom({ external_id: name });
  await until(() => tenant.setAccess(room, { viewers: 'anyone' }));
  const { token } = await tenant.createViewerToken(room);
  const viewers = [await viewTotals({ name }), await viewTotals({ name, workspace }), await viewTotals({ name, token })];
  expect(viewers.map((viewer) => viewer.room)).toEqual([null, room, room]);
});

test('the backend counts viewers, and revoking a key ends the subscriptions of its tokens', async () => {
  const { room } = await openRoom({ viewers: 'token' });
  const admin = new Actor(url, backend.admin);
  const key = await admin.apiKey('rooms');
  const { token } = await key.ask<{ token: string }>(`POST /server/rooms/${room}/viewer-tokens`, {});
  const getViewerToken = async () => (await backend.server.createViewerToken(room)).token;
  const [revoked, renewed] = [await viewTotals({ room, token }), await viewTotals({ room, token, getViewerToken })];
  await eventually(() => backend.server.viewerCount(room)).toBe(2);
  const states: string[] = [];
  renewed.on('state', (state) => states.push(state));
  await admin.ask(`DELETE /admin/api-keys/${key.id}`);
  await eventually(() => revoked.state).toBe('expired');
  await eventually(() => states).toEqual(['reconnecting', 'live']);
  await eventually(() => backend.server.viewerCount(room)).toBe(1);
});

test('viewers who wait get in when the room opens', { tags: 'extended' }, async () => {
  const { room, post } = await openRoom({ viewers: 'closed' });
  const { getToken } = await account('Ada');
  const viewers = [await viewTotals({ room, wait: true }), await viewTotals({ room, wait: true, getToken })];
  expect(viewers.map(({ state }) => state)).toEqual(['waiting', 'waiting']);
  await post('doors open');
  await backend.server.setAccess(room, OPEN);
  for (const viewer of viewers) await eventually(() => viewer.lines()).toEqual(['Host: doors open']);
});
