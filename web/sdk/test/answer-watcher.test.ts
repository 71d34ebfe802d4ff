// Streamed answers when signals are lost, repeated, forged, or race with a reload.

import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { AnswerWatcher, SYSTEM_USER, type AssistantAnswer, type Client } from '../src';

let watcher: AnswerWatcher;
let shown: AssistantAnswer[], requests: ((body: object) => void)[], listeners: Record<string, (event?: object) => void>;

const answer = (version: number, text: string, fields: Partial<AssistantAnswer> = {}) => ({
  id: 'a',
  room: 'r',
  asker: 'u',
  version,
  text,
  ...fields,
});
const signal = (update: AssistantAnswer, user = SYSTEM_USER) =>
  listeners.said!({ signal: { user, kind: 'assistant', data: JSON.stringify(update) } });
async function respond(...answers: AssistantAnswer[]) {
  requests.shift()!({ answers });
  await vi.advanceTimersByTimeAsync(0);
}

beforeEach(async () => {
  vi.useFakeTimers();
  [requests, listeners] = [[], {}];
  const ask = () => new Promise((resolve) => requests.push(resolve));
  const client = {
    auth: { ask },
    on: (name: string, listener: () => void) => {
      listeners[name] = listener;
      return () => delete listeners[name];
    },
  };
  watcher = new AnswerWatcher(client as unknown as Client, 'r', (answers) => (shown = answers));
  await respond(answer(1, 'A'));
});
afterEach(() => {
  watcher.close();
  vi.useRealTimers();
});

test('a gap reloads the text, and signals during the reload count once', async () => {
  signal(answer(3, 'C'));
  signal(answer(4, 'D'));
  expect(shown).toEqual([answer(1, 'A')]);
  await respond(answer(3, 'ABC'));
  signal(answer(4, 'D'));
  expect([shown, requests]).toEqual([[answer(4, 'ABCD')], []]);
});

test('signals from members and about other rooms are ignored', () => {
  signal(answer(2, 'forged'), 'u');
  signal(answer(2, 'other', { room: 's' }));
  expect(shown).toEqual([answer(1, 'A')]);
});

test('an answer that restarts on another node replaces the first attempt', () => {
  signal(answer(0, '', { id: 'b' }));
  expect(shown).toEqual([answer(0, '', { id: 'b' })]);
});

test('after silence, a vanished answer goes and a vanished summary is interrupted', async () => {
  signal(answer(0, '', { id: 'b', summary: { scope: 'unread', messages: 2, partial: false } }));
  await vi.advanceTimersToNextTimerAsync();
  await respond();
  expect(shown).toMatchObject([{ id: 'b', outcome: 'interrupted' }]);
  expect(vi.getTimerCount()).toBe(0);
});
