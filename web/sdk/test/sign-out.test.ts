// Signing out ends the login, whatever the state of the client's tokens.

import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { RequestError } from '../src';
import { advance, newClient } from './fake-client';
import { FakeServer } from './fake-server';

/** The users of the access tokens that have not expired. */
let valid: Map<string, string>;
let signedOut: string[];
let isOffline: boolean;
/** The user of the refresh cookie. */
let cookie: string | undefined;

beforeEach(() => {
  valid = new Map();
  signedOut = [];
  isOffline = false;
  let issued = 0;
  vi.stubGlobal('fetch', async (url: string, init: { body: string; headers: Record<string, string> }) => {
    if (isOffline) throw new TypeError('no network');
    if (url.endsWith('/logout')) {
      const user = valid.get(init.headers.authorization ?? '') ?? cookie;
      cookie = undefined;
      if (!user) return Response.json({ code: 'token_expired' }, { status: 401 });
      signedOut.push(user);
      return new Response(null, { status: 204 });
    }
    const { token: user = 'ann' } = JSON.parse(init.body) as { token?: string };
    const access = `access-${++issued}`;
    valid.set(`Bearer ${access}`, user);
    return Response.json({ user, access, expires_in_s: 600, refresh: url.endsWith('/refresh') ? 'next' : undefined });
  });
});

async function signedIn() {
  const getToken = vi.fn(async () => 'ann');
  const { auth } = newClient(new FakeServer(), { getToken });
  await auth.access();
  return { auth, getToken };
}

test('an expired token is replaced', async () => {
  const { auth } = await signedIn();
  valid.clear();
  await auth.logOut();
  expect([signedOut, auth.tokens]).toEqual([['ann'], null]);
});

test('a client that has made no request gets a token', async () => {
  await newClient(new FakeServer(), { getToken: () => 'ann' }).auth.logOut();
  expect(signedOut).toEqual(['ann']);
});

test('a valid token needs no callback, also in a stopped client and after a failed attempt', async () => {
  const { auth, getToken } = await signedIn();
  auth.invalidate();
  isOffline = true;
  await expect(auth.revoke()).rejects.toMatchObject({ code: 'offline' });
  isOffline = false;
  await auth.revoke();
  expect([signedOut, getToken.mock.calls.length]).toEqual([['ann'], 1]);
});

test('a failed callback signs out locally, and `revoke` rejects until the login has ended', async () => {
  const { auth, getToken } = await signedIn();
  valid.clear();
  getToken.mockRejectedValue(new Error('the backend is down'));
  await auth.logOut();
  await expect(auth.revoke()).rejects.toThrow('the backend is down');
  expect([signedOut, auth.tokens]).toEqual([[], null]);
  getToken.mockResolvedValueOnce('ann');
  await auth.revoke();
  valid.clear();
  await auth.revoke();
  expect(signedOut).toEqual(['ann']);
});

test.each([
  ['refuses', () => Promise.reject(new RequestError('unauthenticated', 'signed out'))],
  ["returns another user's token", async () => 'ben'],
])('`revoke` does not ask for a retry if the callback %s', async (_, fault) => {
  const { auth, getToken } = await signedIn();
  valid.clear();
  getToken.mockImplementation(fault);
  await auth.revoke();
  await auth.revoke();
  expect([signedOut, auth.tokens]).toEqual([[], null]);
  getToken.mockResolvedValue('ann');
  await auth.revoke();
  expect(signedOut).toEqual(['ann']);
});

test('the cookie of another login does not hide an expired token', async () => {
  vi.stubGlobal('location', new URL(newClient(new FakeServer()).auth.base));
  onTestFinished(() => void vi.stubGlobal('location', undefined));
  const { auth } = await signedIn();
  valid.clear();
  cookie = 'admin';
  await auth.revoke();
  expect(signedOut).toContain('ann');
});

test('a refresh in flight does not store its token after a `logOut` that failed', async () => {
  let stored: string | null = 'first';
  const keep = { load: () => stored, save: (token: string | null) => void (stored = token) };
  const { auth } = newClient(new FakeServer(), { getToken: undefined, keep });
  await auth.refresh();
  const calls = Promise.all([auth.refresh(), auth.logOut()]);
  isOffline = true;
  expect(auth.tokens).toBeNull();
  await calls;
  expect([auth.tokens, stored]).toEqual([null, null]);
});

test('a refresh in flight does not keep the login alive', async () => {
  let stored: string | null = 'first';
  const keep = { load: () => stored, save: (token: string | null) => void (stored = token) };
  const { auth } = newClient(new FakeServer(), { getToken: undefined, keep });
  await Promise.all([auth.refresh(), auth.logOut()]);
  await advance(0);
  expect([signedOut, auth.tokens, stored]).toEqual([['ann'], null, null]);
});

function withStorage(): Map<string, string> {
  const items = new Map<string, string>();
  const localStorage = {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: items.set.bind(items),
    removeItem: items.delete.bind(items),
  };
  vi.stubGlobal('window', { localStorage });
  return items;
}

test('a failed `logOut` is repeated until the server has it', async () => {
  const { auth } = await signedIn();
  isOffline = true;
  await auth.logOut();
  await advance(60_000);
  expect([signedOut, auth.pendingSignOut.exists]).toEqual([[], true]);
  isOffline = false;
  await advance(15_000);
  expect([signedOut, auth.pendingSignOut.exists]).toEqual([['ann'], false]);
});

test.each(['by itself', 'before a sign-in'])('the next page finishes a failed `logOut` %s', async (when) => {
  const items = withStorage();
  vi.stubGlobal('location', new URL('http://server'));
  const open = (base = 'http://server') => newClient(new FakeServer(), { base, getToken: undefined }).auth;
  cookie = 'ann';
  isOffline = true;
  await open().logOut();
  vi.clearAllTimers();
  expect(open('http://other').pendingSignOut.exists).toBe(false);
  await expect(open().refresh()).rejects.toMatchObject({ code: 'offline' });
  vi.clearAllTimers();
  isOffline = false;
  const auth = open();
  await (when === 'by itself' ? advance(0) : auth.logIn('ben', 'password'));
  expect([signedOut, [...items.keys()]]).toEqual([['ann'], ['hubbub.device']]);
});

test.each([true, false])("a failed `logOut` never ends the next user's login (had a token: %s)", async (hadToken) => {
  withStorage();
  const { auth } = hadToken ? await signedIn() : newClient(new FakeServer(), { getToken: () => 'ann' });
  isOffline = true;
  await auth.logOut();
  vi.clearAllTimers();
  valid.clear();
  isOffline = false;
  const next = newClient(new FakeServer(), { getToken: () => 'ben' }).auth;
  await next.access();
  expect([signedOut, next.pendingSignOut.exists]).toEqual([[], false]);
});
