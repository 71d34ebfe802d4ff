// What the client shows for messages in an encrypted room, given the results of decryption.

import type { Event, Room } from '@hubbub/sdk';
import type { Decrypted } from '@hubbub/sdk/e2ee';
import { expect, test, vi } from 'vitest';
import { matchingWords, searchable, termsOf } from '../src/e2ee/matching';
import { Plaintexts } from '../src/e2ee/plaintexts';
import { validAttachments } from '../src/e2ee/validate';
import { setApp } from '../src/model/state';
import { speak } from '../src/words';
import en from '../src/words/en';

speak('en', en);
setApp({ rooms: { room: { state: { encrypted_since: 5 } } as Room } });
const event = (seq: number, message: object) => ({ room: 'room', seq, cmid: `${seq}`, body: { message } }) as Event;

test('plaintext messages and edits are hidden if they follow the start of encryption', () => {
  const plaintexts = new Plaintexts(vi.fn(), vi.fn(), vi.fn());
  const earlier = event(3, { text: 'earlier' });
  expect(plaintexts.reveal(earlier, { seq: 4, at: 0, text: 'edited' }).text).toBe('edited');
  const hidden = { unreadable: true, text: expect.stringContaining('forged') };
  expect(plaintexts.reveal(event(6, { text: 'injected' }), undefined)).toMatchObject(hidden);
  expect(plaintexts.reveal(earlier, { seq: 6, at: 0, text: 'injected' })).toMatchObject(hidden);
});

test('a key that arrives during a failing attempt causes another, and a success is final', async () => {
  const decrypt = vi.fn(async (): Promise<Decrypted> => ({ content: { text: 'hello' }, trust: 'unverified' }));
  const plaintexts = new Plaintexts(decrypt.mockResolvedValueOnce({ failure: 'key_pending' }), vi.fn(), vi.fn());
  const message = event(6, { text: '', encrypted: {} });
  expect(plaintexts.reveal(message, undefined).unreadable).toBe(true);
  for (let round = 0; round < 2; round++) {
    plaintexts.recheck();
    expect((await plaintexts.read(message, undefined)).text).toBe('hello');
  }
  expect(decrypt).toHaveBeenCalledTimes(2);
});

test('attachments with wrong field types are dropped', () => {
  const good = { id: crypto.randomUUID(), name: 'a', size: 1, content_type: 'text/plain', secret: 'AA==' };
  const changes = [{ id: '../me' }, { name: {} }, { size: -1 }, { waveform: 'loud' }, { width: '1' }, { secret: null }];
  expect(validAttachments([null, 1, ...changes.map((change) => ({ ...good, ...change })), good])).toEqual([good]);
  expect(validAttachments('files')).toEqual([]);
});

test('a query consists of folded words and phrases', () => {
  expect(termsOf(' Café  "release  notes" „Über uns“ deploy* "東京')).toEqual(['cafe', 'release notes', 'uber uns', 'deploy', '東京']);
});

test.each([
  ['数据库连接超时', '数据库的连接超时了', '数据库连接超时'],
  ['サーバー再起動', 'サーバーの再起動', 'サーバー再起動'],
  ['ユーザー', 'ユーザの登録', 'ユーザ'],
  ['ส่งรายงาน', 'รายงานจะส่งพรุ่งนี้', 'รายงานส่ง'],
  ['git push -f', 'I ran git push -f', 'gitpushf'],
  ['rm -rf', 'not rm -rf', 'rmrf'],
  ['exit code -1', 'with exit code -1', 'exitcode1'],
  ['2.14.3', 'see v2.14.3', 'v2143'],
  ['4711', 'see INC4711', 'INC4711'],
  ['email', 'an e-mail', 'e-mail'],
  ['e-mail', 'an email', 'email'],
  ['اجتماع', 'الاجتماعات', 'الاجتماعات'],
  ['genehmigen', 'Urlaub genehmigt', 'genehmigt'],
  ['\u064a\u0643', '\u06cc\u06a9', '\u06cc\u06a9'],
])('%s finds %s', (query, text, marked) => {
  expect(termsOf(query).filter((term) => !searchable(text).includes(term))).toEqual([]);
  expect(matchingWords(text, termsOf(query)).join('')).toBe(marked);
});

test.each([
  ['before_join', { text: 'original', warning: expect.stringContaining('edited later') }],
  ['tampered', { unreadable: true }],
] as const)('an edit that fails with %s', async (failure, shown) => {
  const decrypt = async (_: Event, original?: Event): Promise<Decrypted> =>
    original ? { failure } : { content: { text: 'original' }, trust: 'unverified' };
  const edit = { seq: 7, at: 0, text: '', event: event(7, {}) };
  expect(await new Plaintexts(decrypt, vi.fn(), vi.fn()).read(event(6, { encrypted: {} }), edit)).toMatchObject(shown);
});
