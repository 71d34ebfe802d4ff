// What becomes of edited-out text: an author's edit keeps it for members, and a key's edit removes it.
// @module-tag quick

import type { Page } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Backend, type AppUser } from '../src/backend';

let backend: Backend;
beforeAll(async () => {
  backend = await Backend.start();
});
afterAll(() => backend.stop());

const historyOf = async ({ client }: AppUser, room: string): Promise<string> =>
  JSON.stringify(await client.auth.ask<Page>(`/v1/rooms/${room}/messages`));

test.each(['as the system', 'as the author'])(
  'a key that edits %s removes the earlier text, and its retry is applied once',
  async (how) => {
    const [ann, ben] = [await backend.user(), await backend.user()];
    const room = await backend.room(ann, ben);
    const { seq } = await backend.server.post({ room, user: ann.id, text: 'secret one' });
    await ann.client.auth.ask(`/v1/rooms/${room}/messages/${seq}`, { method: 'PATCH', body: { text: 'secret two' } });
    expect(await historyOf(ben, room)).toContain('secret one');

    const isActing = how === 'as the author';
    const headers = {
      authorization: `Bearer ${backend.apiKey}`,
      'content-type': 'application/json',
      'idempotency-key': 'once',
      ...(isActing && { 'hubbub-user': ann.id }),
    };
    const url = `${backend.node.url}/v1${isActing ? '' : '/server'}/rooms/${room}/messages/${seq}`;
    const mask = async (): Promise<unknown> => (await fetch(url, { method: 'PATCH', headers, body: '{"text":"masked"}' })).json();
    const first = await mask();
    expect(first).toMatchObject({ seq: seq + 2, cmid: expect.stringMatching(/^72656461-6374-/) as string });
    expect(await mask()).toEqual(first);

    expect(await historyOf(ben, room)).toContain('masked');
    expect((await historyOf(ben, room)) + JSON.stringify(await backend.server.history(room))).not.toContain('secret');
  },
);

test('a report keeps the text that a key then removes', async () => {
  const [ann, ben] = [await backend.user(), await backend.user()];
  const room = await backend.room(ann, ben);
  const { seq } = await backend.server.post({ room, user: ann.id, text: 'insult' });
  const { id } = await ben.client.auth.ask<{ id: string }>('/v1/reports', { method: 'POST', body: { room, seq, category: 'spam' } });
  await backend.server.editMessage(room, seq, { text: 'masked' });

  const response = await fetch(`${backend.node.url}/v1/reports/${id}`, { headers: { authorization: `Bearer ${backend.admin.access}` } });
  const report = (await response.json()) as { reported: string[]; messages: object[] };
  expect(report.reported).toEqual(['insult']);
  expect(report.messages).toMatchObject([{ text: 'masked' }]);
  expect(report.messages[0]).not.toHaveProperty('original');
});
