// Reports, sanctions, posting limits, blocks, the audit log and engagement against a real node.
// @module-tag quick

import { uuidv7 } from '@hubbub/sdk';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { caller, outcome, overSocket, workspaceWithChannel, type Caller } from '../src/moderation';
import { HubbubNode } from '../src/node';

let node: HubbubNode;
let api: Api;
let admin: Person & Caller, owner: typeof admin, ben: typeof admin, cat: typeof admin;
let workspace: string, room: string;

const user = (name: string) => api.person(name).then((person) => ({ ...person, ...caller(node.url, person.access) }));
const apiKey = (scopes: string[]) =>
  api.ask<{ key: { id: string }; secret: string }>('POST', '/v1/admin/api-keys', admin, { name: 'backend', scopes });

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [admin, owner, ben, cat] = [await user('Admin'), await user('Olga'), await user('Ben'), await user('Cat')];
});
beforeEach(async () => {
  ({ workspace, room } = await workspaceWithChannel(api, owner, [ben, cat]));
});
afterAll(() => node.stop());

const code = async (request: Promise<unknown>) => (await outcome(request)).split(':')[0];
const setRole = (where: string, who: Person, role?: string) =>
  owner.ask(`/v1/rooms/${where}/members/${who.id}`, { method: 'PUT', body: { role } });
const react = (seq: number) => outcome(ben.ask(`/v1/rooms/${room}/messages/${seq}/reactions/👍`, { method: 'PUT' }));

test('every route checks its caller', async () => {
  const [anonymous, wrongKey, key] = [
    caller(node.url, null),
    caller(node.url, (await apiKey(['users'])).secret),
    caller(node.url, (await apiKey(['moderation'])).secret),
  ];
  const check = async (call: (who: Caller) => Promise<unknown>, expected: [Caller, string][]) => {
    for (const [who, result] of [[anonymous, 'unauthenticated'] as const, ...expected])
      expect(await code(call(who)), String(call)).toBe(result);
  };
  const inRoom: [Caller, string][] = [
    [wrongKey, 'forbidden'],
    [admin, 'not_found'],
    [ben, 'forbidden'],
  ];
  const onServer: [Caller, string][] = [
    [wrongKey, 'forbidden'],
    [owner, 'forbidden'],
  ];
  const rule = { id: uuidv7(), name: 'r', kind: 'words' as const, action: 'flag' as const, values: ['x'] };
  for (const [scope, refused, moderator] of [
    [workspace, inRoom, owner],
    ['server', onServer, admin],
  ] as const) {
    const calls: ((who: Caller) => Promise<unknown>)[] = [
      ({ mod }) => mod.rules(scope),
      ({ mod }) => mod.saveRules(scope, [rule]),
      ({ mod }) => mod.deleteRule(scope, rule.id),
      ({ mod }) => mod.reports(scope),
      ({ mod }) => mod.auditLog(scope),
      ({ mod }) => mod.sanctions(scope),
      ({ mod }) => mod.sanction(scope, cat.id, { kind: 'timeout', seconds: 600 }),
      ({ mod }) => mod.liftSanction(scope, cat.id),
    ];
    for (const call of calls) await check(call, [...refused, [moderator, 'ok']]);
    for (const call of calls) await call(key);
    await check(({ mod }) => mod.dryRun(scope, { room, rules: [rule] }).next(), refused.slice(1));
  }
  const { seq } = await api.post(cat, room, 'hello');
  const { id } = await ben.mod.report({ room, seq, category: 'spam' });
  await check(({ mod }) => mod.report({ room, seq, category: 'spam' }), [[admin, 'not_found']]);
  await check(
    ({ mod }) => mod.reportContext(id),
    [
      [admin, 'not_found'],
      [ben, 'not_found'],
      [owner, 'ok'],
    ],
  );
  await check(
    ({ mod }) => mod.resolveReport(id, 'handled'),
    [
      [admin, 'not_found'],
      [ben, 'not_found'],
      [owner, 'ok'],
    ],
  );
  await check(
    ({ mod }) => mod.postingStatus(room),
    [
      [admin, 'not_found'],
      [ben, 'ok'],
    ],
  );
  await check(({ mod }) => mod.setPostingLimits(room, {}), [...inRoom, [owner, 'ok'], [key, 'ok']]);
  await check(({ mod }) => mod.bulkDelete(room, { seqs: [seq] }), [...inRoom, [owner, 'ok'], [key, 'ok']]);
  await check(
    ({ mod }) => mod.engagement(),
    [
      [owner, 'forbidden'],
      [admin, 'ok'],
    ],
  );
  await check(({ mod }) => mod.defaultRules(), [[ben, 'ok']]);
  await check(({ mod }) => mod.blockedUsers(), [[ben, 'ok']]);
  await check(({ mod }) => mod.block(ben.id), [[ben, 'bad_request']]);
  await check(({ mod }) => mod.unblock(cat.id), [[ben, 'ok']]);
});

test('reports of one message merge, show its context and edits, and forget deleted text', async () => {
  for (let seq = 2; seq <= 10; seq++) await api.post(ben, room, `m${seq}`);
  const [{ id }] = await Promise.all([
    cat.mod.report({ room, seq: 6, category: 'spam' }),
    cat.mod.report({ room, seq: 6, category: 'spam' }),
    owner.mod.report({ room, seq: 6, category: 'other' }),
  ]);
  await cat.mod.report({ room, seq: 2, category: 'spam' });
  await api.ask('PATCH', `/v1/rooms/${room}/messages/6`, ben, { text: 'edited' });
  const first = await owner.mod.reports(workspace, { limit: 1 });
  expect(first).toMatchObject({ open: 2, reports: [{ id, author: ben.id, reporters: [{}, {}] }] });
  const context = async () =>
    (await owner.mod.reportContext(id)).messages.map(({ text, original }) => (original ? `${original}>${text}` : text)).join(' ');
  expect(await context()).toBe('m3 m4 m5 m6>edited m7 m8 m9');
  await owner.mod.resolveReport(id, 'dismissed');
  expect(await owner.mod.reports(workspace, { cursor: first.cursor })).toMatchObject({ open: 1, reports: [{ seq: 2 }] });
  await cat.mod.report({ room, seq: 6, category: 'harassment' });
  expect((await owner.mod.reports(workspace)).open).toBe(2);
  await owner.mod.resolveReport(id, 'deleted');
  expect(await context()).toBe('m3 m4 m5 m7 m8 m9');
  expect((await owner.mod.reports(workspace, { resolved: true })).reports).toMatchObject([
    { id, resolution: { outcome: 'deleted', by: owner.id } },
  ]);
  for (const seq of [0, 1, 6, 999]) expect(await code(cat.mod.report({ room, seq, category: 'spam' }))).toBe('not_found');
});

test('direct and escalated reports go to the administrators, who see nothing later', async () => {
  const direct = await api.room(ben, 'direct', {}, [owner]);
  const { id } = await owner.mod.report({ room: direct, seq: (await api.post(ben, direct, 'rude')).seq, category: 'harassment' });
  await api.post(ben, direct, 'later');
  await ben.mod.report({ room, seq: (await api.post(owner, room, 'rude')).seq, category: 'other', escalate: true });
  expect([(await admin.mod.reports('server')).open, (await owner.mod.reports(workspace)).open]).toEqual([2, 0]);
  expect((await admin.mod.reportContext(id)).messages).toMatchObject([{ text: 'rude' }]);
  await admin.mod.resolveReport(id, 'deleted');
  expect(await api.texts(ben, direct)).toEqual(['later']);
});

test('a timeout stops writing in its scope only, and expires', async () => {
  const other = await api.room(owner, 'channel', { name: 'other', workspace }, [ben]);
  const { seq } = await api.post(ben, room, 'before');
  await owner.mod.sanction(room, ben.id, { kind: 'timeout', seconds: 600 });
  expect([await ben.post(room, 'x'), await react(seq), await ben.post(other, 'x')]).toEqual([
    'forbidden: you are timed out',
    'forbidden: you are timed out',
    'ok',
  ]);
  expect((await ben.mod.postingStatus(room)).sanction).toMatchObject({ channel: room });
  await api.ask('DELETE', `/v1/rooms/${room}/messages/${seq}`, ben);
  await owner.mod.sanction(room, ben.id, { kind: 'timeout', seconds: 1 });
  await eventually(() => ben.post(room, 'back')).toBe('ok');
  expect(await owner.mod.sanctions(workspace)).toEqual([]);
});

test('a ban removes the user and closes every way back until it is lifted', async () => {
  await owner.mod.sanction(room, cat.id, { kind: 'ban' });
  expect(await outcome(cat.ask(`/v1/rooms/${room}/join`, { method: 'POST' }))).toBe('forbidden: you are banned');
  await owner.mod.sanction(workspace, ben.id, { kind: 'ban' });
  await eventually(() => code(ben.ask(`/v1/rooms/${room}/messages`))).toBe('not_found');
  const link = await api.ask<{ code: string }>('POST', `/v1/workspaces/${workspace}/invites`, owner, {});
  const accept = () => outcome(ben.ask('/v1/invites/accept', { method: 'POST', body: { code: link.code } }));
  expect([await accept(), await outcome(setRole(workspace, ben)), await outcome(setRole(workspace, ben, 'guest'))]).toEqual([
    'forbidden: you are banned',
    ...Array<string>(2).fill('forbidden: this account is banned here'),
  ]);
  expect(await outcome(owner.mod.sanction(workspace, ben.id, { kind: 'timeout', seconds: 1 }))).toContain('lift the ban first');
  await owner.mod.liftSanction(workspace, ben.id);
  expect(await accept()).toBe('ok');
});

test('a server ban disables the account', async () => {
  const { id, name, password } = await user('Dan');
  const signIn = () => code(caller(node.url, null).ask('/v1/auth/login', { method: 'POST', body: { name, password, device: uuidv7() } }));
  await admin.mod.sanction('server', id, { kind: 'ban' });
  expect(await signIn()).toBe('forbidden');
  await admin.mod.liftSanction('server', id);
  expect(await signIn()).toBe('ok');
});

test('sanctions respect rank, and a timed-out moderator cannot moderate', async () => {
  const timeout = { kind: 'timeout', seconds: 600 } as const;
  await setRole(workspace, ben, 'moderator');
  const own = await api.room(cat, 'channel', { name: 'own', workspace }, [ben]);
  for (const [by, scope, target] of [
    [ben, workspace, owner],
    [ben, room, owner],
    [ben, workspace, ben],
    [cat, own, ben],
    [admin, 'server', admin],
  ] as const)
    expect(await code(by.mod.sanction(scope, target.id, timeout))).toBe('forbidden');
  await owner.mod.sanction(workspace, ben.id, timeout);
  const { seq } = await api.post(cat, room, 'hello');
  const attempts = [
    ben.mod.liftSanction(workspace, ben.id),
    ben.mod.sanction(workspace, cat.id, timeout),
    ben.mod.saveRules(workspace, []),
    ben.mod.setPostingLimits(room, {}),
    ben.ask(`/v1/rooms/${room}/messages/${seq}`, { method: 'DELETE' }),
  ];
  expect(await Promise.all(attempts.map(code))).toEqual(attempts.map(() => 'forbidden'));
});

test('slow mode and announcement-only mode exempt moderators', async () => {
  await setRole(workspace, cat, 'moderator');
  await owner.mod.setPostingLimits(room, { slow_mode_seconds: 3600 });
  const { seq } = await api.post(ben, room, 'one');
  await expect(ben.ask(`/v1/rooms/${room}/messages`, { method: 'POST', body: { text: 'two' } })).rejects.toMatchObject({
    code: 'forbidden',
    retryAfterMs: expect.any(Number),
  });
  await api.ask('PATCH', `/v1/rooms/${room}/messages/${seq}`, ben, { text: 'one, edited' });
  expect([await cat.post(room, 'one'), await cat.post(room, 'two')]).toEqual(['ok', 'ok']);
  await owner.mod.setPostingLimits(room, { slow_mode_seconds: 1 });
  await eventually(() => ben.post(room, 'two')).toBe('ok');
  await owner.mod.setPostingLimits(room, { announcement_only: true });
  // Released clients replace all settings at once, which must leave the limits alone.
  await api.ask('PATCH', `/v1/rooms/${room}`, owner, { name: 'news', workspace, public: true });
  expect([await ben.post(room, 'x'), await react(seq), await cat.post(room, 'x')]).toEqual([
    'forbidden: only moderators can post in this channel',
    'ok',
    'ok',
  ]);
  expect([(await ben.mod.postingStatus(room)).exempt, (await cat.mod.postingStatus(room)).exempt]).toEqual([false, true]);
});

test('bulk deletion continues past one step, and the audit log pages through it', { tags: 'extended' }, async () => {
  const old = await api.ask<{ seq: number; at: number }>('POST', `/v1/rooms/${room}/messages`, ben, { text: 'old' });
  await api.post(cat, room, 'innocent');
  for (let batch = 0; batch < 14; batch++) await Promise.all(Array.from({ length: 15 }, () => api.post(ben, room, 'spam')));
  const progress: number[] = [];
  await owner.mod.bulkDelete(room, { user: ben.id, since: old.at + 1 }, (deleted) => progress.push(deleted));
  expect(progress).toEqual([200, 210]);
  expect(await owner.mod.bulkDelete(room, { seqs: [old.seq, old.seq, 1, 5, 9999] })).toBe(1);
  expect(await code(owner.mod.bulkDelete(room, {}))).toBe('bad_request');
  await eventually(async () => {
    const query = { action: 'deletemessage', involving: ben.id, limit: 200 };
    const first = await owner.mod.auditLog(workspace, query);
    return [...first.entries, ...(await owner.mod.auditLog(workspace, { ...query, cursor: first.cursor })).entries]
      .map(({ targets }) => Number(targets.seq))
      .sort((a, b) => a - b);
  }).toEqual([2, ...Array.from({ length: 210 }, (_, index) => index + 4)]);
});

test('a block closes the direct room and group invitations, but not shared channels', async () => {
  const [direct, group] = [await api.room(ben, 'direct', {}, [cat]), await api.room(ben, 'group', {}, [])];
  await cat.mod.block(ben.id);
  expect([await cat.mod.blockedUsers(), await ben.mod.blockedUsers()]).toEqual([[ben.id], []]);
  const refused = 'this user does not accept your messages';
  await expect(api.post(ben, direct, 'x')).rejects.toThrow(refused);
  await expect(api.room(ben, 'group', {}, [owner, cat])).rejects.toThrow(refused);
  await expect(api.ask('PUT', `/v1/rooms/${group}/members/${cat.id}`, ben, {})).rejects.toThrow(refused);
  expect([await cat.post(direct, 'x'), await ben.post(room, 'x')]).toEqual(['forbidden: you have blocked this user', 'ok']);
  await cat.mod.unblock(ben.id);
  expect(await ben.post(direct, 'x')).toBe('ok');
});

test('the audit log covers sockets, admin routes, API keys and the command line, by id only', async () => {
  const [own, theirs] = [await api.post(owner, room, 'marker'), await api.post(ben, room, 'marker')];
  await overSocket(node.url, owner, room, [
    ['delete', { target: own.seq }],
    ['delete', { target: theirs.seq, reason: 'marker' }],
    ['role', { user: cat.id, role: 'moderator' }],
    ['kick', { user: ben.id }],
    ['settings', { settings: { name: 'marker', workspace } }],
  ]);
  await outcome(ben.mod.saveRules(workspace, []));
  await eventually(() => owner.mod.auditLog(workspace)).toMatchObject({
    entries: ['changeSettings', 'removeMember', 'setMember', 'deleteMessage'].map((action) => ({
      action: `room.${action}`,
      actor: { user: owner.id },
    })),
  });

  const [eve, { key, secret }] = [await user('Marker'), await apiKey(['moderation'])];
  await caller(node.url, secret).mod.sanction('server', eve.id.replaceAll('-', ''), { kind: 'timeout', seconds: 60, reason: 'marker' });
  await api.ask('PATCH', `/v1/admin/users/${eve.id}`, admin, { admin: true });
  node.command(['user', 'disable', eve.name]);
  await eventually(() => admin.mod.auditLog('server', { involving: eve.id })).toMatchObject({
    entries: [
      { actor: 'cli', action: 'cli.disable_user' },
      { actor: { user: admin.id }, action: 'updateUser', targets: { admin: 'true' }, status: 200 },
      { actor: { api_key: key.id }, action: 'putSanction' },
    ],
  });
  node.command(['apikey', 'revoke', key.id]);
  await eventually(async () => (await admin.mod.auditLog('server', { involving: key.id })).entries.map(({ action }) => action)).toEqual([
    'cli.api_key.revoke',
    'putSanction',
    'createApiKey',
  ]);
  expect(JSON.stringify(await admin.mod.auditLog('server'))).not.toMatch(/marker|hbk_/i);
  expect(await code(admin.mod.auditLog('server', { cursor: 'x' }))).toBe('bad_request');
});

test('engagement counts each message and file once, skips imports and survives a restart', { tags: 'extended' }, async () => {
  const totals = async () =>
    (await admin.mod.engagement()).days.reduce((sum, day) => ({ messages: sum.messages + day.messages, media: sum.media + day.media }), {
      messages: 0,
      media: 0,
    });
  const before = await totals();
  const attachments = ['a.png', 'b.png'].map((name) => ({ id: uuidv7(), name, size: 1, content_type: 'image/png' }));
  await api.ask('POST', `/v1/rooms/${room}/messages`, ben, { text: 'look', attachments });
  await ben.post(room, 'once', 'key');
  node.command(['import', '--room', 'old', node.file('old.jsonl', '{"ts":"2020-01-01T00:00:00","user":"zoe","text":"old"}\n')]);
  await node.end();
  await node.run();
  await ben.post(room, 'once', 'key');
  await cat.post(room, 'after');
  await eventually(totals).toEqual({ messages: before.messages + 3, media: before.media + 2 });
  const { days, active_month } = await admin.mod.engagement();
  expect(days).toHaveLength(30);
  expect(Math.min(active_month, days.at(-1)!.active_users + days.at(-2)!.active_users)).toBeGreaterThanOrEqual(2);
});
