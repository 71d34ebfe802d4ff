// The outbox posts a message only while the server has all its files.

import { Client, RequestError, type OutgoingMessage } from '@hubbub/sdk';
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkFiles } from '../src/files/checkFiles';

const load = vi.hoisted(() => vi.fn(() => import('../src/files/requireFiles')));
vi.mock('../src/files/slots', () => ({ parts: { load } }));

const MESSAGE = { text: 'Budget', attachments: [{ id: 'first' }, { id: 'second' }] } as OutgoingMessage;

function start() {
  const client: Client = new Client({ base: 'http://127.0.0.1:1', beforeSend: (_room, act) => checkFiles(client.auth, act) });
  const ask = vi.spyOn(client.auth, 'ask').mockResolvedValue({});
  const ordered = vi.spyOn(client.connection, 'ordered').mockResolvedValue({ id: 1, seq: 1 });
  client.outbox.setOnline(true);
  onTestFinished(() => client.outbox.setOnline(false));
  return { client, ask, ordered };
}

test('a message that has lost one of its files stays in the outbox as failed, also after a retry', async () => {
  const { client, ask, ordered } = start();
  ask.mockImplementation((path) => (path.endsWith('second') ? Promise.reject(new RequestError('not_found', '')) : Promise.resolve({})));
  const { cmid } = await client.send('room', MESSAGE);
  await vi.waitUntil(() => client.outbox.entries[0]?.state === 'failed');
  await client.outbox.retry(cmid);
  await vi.waitUntil(() => client.outbox.entries[0]?.state === 'failed');
  expect(client.outbox.entries).toMatchObject([{ act: { post: MESSAGE }, error: { code: 'file_gone' } }]);
  expect(ordered).not.toHaveBeenCalled();
});

test.each(['offline', 'login_revoked', 'no chunk'])(
  'after a failed check (%s), the message waits and is then posted once',
  async (cause) => {
    const { client, ask, ordered } = start();
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    if (cause === 'no chunk') load.mockRejectedValueOnce(new Error(cause));
    else ask.mockRejectedValueOnce(new RequestError(cause, ''));
    const entry = await client.send('room', MESSAGE);
    await vi.dynamicImportSettled();
    expect([vi.getTimerCount(), ordered.mock.calls]).toEqual([1, []]);
    await vi.runOnlyPendingTimersAsync();
    await client.stored(entry);
    expect(ordered.mock.calls).toMatchObject([[{ cmid: entry.cmid }, { post: MESSAGE }]]);
  },
);

test('a user who has left the room gets the refusal of the post', async () => {
  const { client, ask, ordered } = start();
  for (const request of [ask, ordered]) request.mockRejectedValue(new RequestError('not_member', ''));
  await expect(client.stored(await client.send('room', MESSAGE))).rejects.toMatchObject({ code: 'not_member' });
});

test('a text message needs no check', async () => {
  const { client } = start();
  load.mockClear();
  await client.stored(await client.post('room', 'Hello'));
  expect(load).not.toHaveBeenCalled();
});
