// Which transport carries an attention report, and that a newer report does not overtake an older one.

import { afterEach, expect, test, vi } from 'vitest';
import { RequestError, type Client } from '../src';
import { reportAttention } from '../src/browser/attention';

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

function start(refusal?: RequestError) {
  vi.useFakeTimers();
  const page = new EventTarget();
  let hasFocus = true;
  vi.stubGlobal('addEventListener', (type: string, listener: () => void) => page.addEventListener(type, listener));
  vi.stubGlobal('document', { hidden: false, hasFocus: () => hasFocus });
  const sent: string[] = [];
  const responses: (() => void)[] = [];
  const rpc = async (_room: string, _service: string, { active }: { active: boolean }): Promise<void> => {
    sent.push(`socket ${active}`);
    if (refusal) throw refusal;
  };
  const ask = (_path: string, { body }: { body: { active: boolean } }): Promise<void> => {
    sent.push(`REST ${body.active}`);
    return new Promise((resolve) => responses.push(resolve));
  };
  reportAttention({ rpc, auth: { ask }, connection: { state: 'open' } } as unknown as Client);
  const focus = async (isFocused: boolean): Promise<void> => {
    hasFocus = isFocused;
    page.dispatchEvent(new Event(isFocused ? 'focus' : 'blur'));
    await vi.advanceTimersByTimeAsync(0);
  };
  const respond = async (): Promise<void> => {
    for (const resolve of responses.splice(0)) resolve();
    await vi.advanceTimersByTimeAsync(0);
  };
  return { sent, focus, respond };
}

test('use is reported over the socket every minute, and its end over REST', async () => {
  const { sent, focus } = start();
  await vi.advanceTimersByTimeAsync(61_000);
  await focus(false);
  expect(sent).toEqual(['socket true', 'socket true', 'REST false']);
});

test('a return waits for the report of leaving, and is dropped if the user has left again', async () => {
  const { sent, focus, respond } = start();
  await vi.advanceTimersByTimeAsync(0);
  for (const isFocused of [false, true, false]) await focus(isFocused);
  await respond();
  expect(sent).toEqual(['socket true', 'REST false', 'REST false']);
  await focus(true);
  expect(sent.slice(3)).toEqual(['socket true']);
});

test.each([
  ['not_found', ['socket true', 'REST true']],
  ['unavailable', ['socket true', 'socket true']],
] as const)('after the refusal %s, the reports are %j', async (code, expected) => {
  const { sent } = start(new RequestError(code, 'refused'));
  await vi.advanceTimersByTimeAsync(16_000);
  expect(sent).toEqual(expected);
});
