// Sensitive requests are repeated once the user has confirmed their identity.

import { afterEach, expect, test, vi } from 'vitest';
import { Client, PrivacyApi, SecurityApi, TransferApi } from '../src';

afterEach(() => vi.unstubAllGlobals());

/** A server that refuses every request until it has received the password. */
function staleSession() {
  const { auth } = new Client({ base: 'http://server' });
  vi.spyOn(auth, 'access').mockResolvedValue('token');
  let recent = false;
  const fetch = vi.fn(async (_: string, { body }: RequestInit) => {
    recent ||= body === '{"password":"right"}';
    return recent ? new Response('{"done":true}\n') : Response.json({ code: 'reauthentication_required' }, { status: 403 });
  });
  vi.stubGlobal('fetch', fetch);
  const confirm = vi.fn(() => new SecurityApi(auth.ask).reauthenticate({ password: 'right' }).then(() => true));
  auth.recentSignIn.setPrompt(confirm);
  return { auth, confirm, fetch, privacy: new PrivacyApi(auth.ask) };
}
const REFUSED = { code: 'reauthentication_required' };

test('concurrent requests and an import share one confirmation', async () => {
  const { auth, confirm, privacy } = staleSession();
  const results = await Promise.all([privacy.startExport(), privacy.deleteUser('u'), new TransferApi(auth).import(new Blob(['x']))]);
  expect(results).toEqual([{ done: true }, { done: true }, { done: true }]);
  expect(confirm).toHaveBeenCalledTimes(1);
});

test('a cancelled or ineffective confirmation rejects, and the next request asks again', async () => {
  const { confirm, fetch, privacy } = staleSession();
  confirm.mockResolvedValueOnce(false).mockResolvedValueOnce(true);
  await expect(privacy.startExport()).rejects.toMatchObject(REFUSED);
  expect(fetch).toHaveBeenCalledTimes(1);
  await expect(privacy.startExport()).rejects.toMatchObject(REFUSED);
  expect(fetch).toHaveBeenCalledTimes(3);
  await privacy.startExport();
});

test('a request with its own proof never prompts, nor does a client without a handler', async () => {
  const { auth, confirm, privacy } = staleSession();
  await expect(privacy.deleteAccount({})).rejects.toMatchObject(REFUSED);
  await expect(new SecurityApi(auth.ask).reauthenticate({})).rejects.toMatchObject(REFUSED);
  expect(confirm).not.toHaveBeenCalled();
  auth.recentSignIn.setPrompt(null);
  await expect(privacy.startExport()).rejects.toMatchObject(REFUSED);
});
