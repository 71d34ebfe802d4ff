// A part's failure stays in that part and can be retried, and an open page recognises a newer build.

import { act, createElement as h, type FC, type ReactNode } from 'react';
import { create, type ReactTestRenderer } from 'react-test-renderer';
import { afterEach, beforeEach, expect, test, vi, type Mock } from 'vitest';
import { setApp } from '../src/model/state';
import { isOtherBuild } from '../src/model/update';
import { Boundary } from '../src/shell/Boundary';
import { chunk, lazy, optional } from '../src/shell/lazy';
import { useRetries } from '../src/shell/retries';
import { say, speak } from '../src/words';
import en from '../src/words/en';

Object.assign(globalThis, { IS_REACT_ACT_ENVIRONMENT: true, IS_REACT_NATIVE_TEST_ENVIRONMENT: true });
speak('en', en);

let page: ReactTestRenderer;
let reachable: boolean;
let source: Mock<() => Promise<{ default: FC }>>;

const show = (node: ReactNode): Promise<void> => act(async () => page.update(h('main', null, 'neighbour', node)));
const text = (): string => JSON.stringify(page.toJSON());
const reconnect = (): Promise<void> => act(async () => useRetries.setState((count) => count + 1, true));

beforeEach(async () => {
  reachable = false;
  source = vi.fn(async () => {
    if (!reachable) throw new TypeError('Failed to fetch');
    return { default: () => 'loaded' };
  });
  setApp({ updateReady: false });
  // React logs the errors that a boundary catches.
  vi.spyOn(console, 'error').mockImplementation(() => undefined);
  await act(async () => void (page = create(h('main'))));
});
afterEach(() => act(async () => page.unmount()));

test.each([
  ['"Try again"', (): Promise<void> => act(async () => page.root.findByProps({ children: say('again') }).props.onClick())],
  ['a reconnect', reconnect],
])('a failed download stays in its boundary, and %s repeats it', async (_, retry) => {
  await show(h(Boundary, null, h(lazy(source))));
  expect(text()).toContain('neighbour');
  expect(text()).toContain(say('broken.load'));
  reachable = true;
  await retry();
  expect(page.toJSON()).toMatchObject({ children: ['neighbour', 'loaded'] });
});

test('the next use repeats a failed download', async () => {
  const Part = lazy(source);
  await show(h(Boundary, null, h(Part)));
  await show(null);
  reachable = true;
  await show(h(Boundary, null, h(Part)));
  expect(text()).toContain('loaded');
});

test('after an upgrade, a failed download asks for a reload', async () => {
  setApp({ updateReady: true });
  await show(h(Boundary, null, h(lazy(source))));
  expect(text()).toContain(say('broken.outdated'));
});

test('an optional part shows its children until a reconnect brings it', async () => {
  await show(h(optional(source), null, 'stand-in'));
  expect(page.toJSON()).toMatchObject({ children: ['neighbour', 'stand-in'] });
  reachable = true;
  await reconnect();
  expect(page.toJSON()).toMatchObject({ children: ['neighbour', 'loaded'] });
});

test('the components of a chunk share one request', async () => {
  reachable = true;
  const parts = chunk(source);
  await show(
    [parts.lazy, parts.optional].map((kind, key) =>
      h(
        kind((module) => module.default),
        { key },
      ),
    ),
  );
  await reconnect();
  expect(page.toJSON()).toMatchObject({ children: ['neighbour', 'loaded', 'loaded'] });
  expect(source).toHaveBeenCalledTimes(1);
});

test('a render error stays in its boundary until the reset key changes', async () => {
  const Faulty = (): never => {
    throw new Error('a fault');
  };
  await show(h(Boundary, { resetKey: '/a' }, 'first'));
  await show(h(Boundary, { resetKey: '/b' }, h(Faulty)));
  expect(text()).toContain(say('broken.render'));
  await show(h(Boundary, { resetKey: '/a' }, 'first'));
  expect(page.toJSON()).toMatchObject({ children: ['neighbour', 'first'] });
});

test('only a client page with another entry script counts as an upgrade', () => {
  const entry = 'https://chat.example/prefix/assets/index-old.js';
  const served = (name: string): string => `<script type="module" crossorigin src="./assets/${name}.js"></script>`;
  expect(isOtherBuild(served('index-new'), entry)).toBe(true);
  expect(isOtherBuild(served('index-old'), entry)).toBe(false);
  expect(isOtherBuild('<h1>Down for maintenance</h1>', entry)).toBe(false);
});
