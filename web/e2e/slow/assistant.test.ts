// The assistant with a real model in llama.cpp.

import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { Asker, tokenCounts } from '../src/assistant';
import { eventually, openBrowser, Tab } from '../src/browser';
import { picture } from '../src/look';
import { HubbubNode } from '../src/node';
import { startLlama, type Llama } from './llama/server';

vi.setConfig({ testTimeout: 300_000 });

let llama: Llama, node: HubbubNode, ann: Asker, ben: Asker;

beforeAll(async () => {
  llama = await startLlama(512);
  node = await HubbubNode.start([], { ...llama.env, HUBBUB_ASSISTANT_ANSWER_TOKENS: '80', HUBBUB_ASSISTANT_TIMEOUT_MS: '240000' });
  [ann, ben] = [await Asker.signUp(node.url, 'Ann'), await Asker.signUp(node.url, 'Ben')];
}, 1_200_000);
afterAll(() => Promise.all([llama?.stop(), node?.stop()]));

/** Collects each text that the page shows while an answer streams. */
const recordStream = ({ page }: Tab) =>
  page.evaluateHandle(() => {
    const texts: string[] = [];
    new MutationObserver(() => {
      const text = document.querySelector('[aria-label^="Assistant is answering"] .markdown')?.textContent;
      if (text && text !== texts.at(-1)) texts.push(text);
    }).observe(document.body, { subtree: true, childList: true, characterData: true });
    return texts;
  });
const letters = (text: string) => text.replace(/\P{L}/gu, '');

test('two browsers watch an answer stream in', async () => {
  const [room, browser] = [await ann.group(ben), await openBrowser()];
  onTestFinished(() => browser.close());
  const tabs = [await Tab.signedIn(browser, node.url, ann.person), await Tab.signedIn(browser, node.url, ben.person)] as const;
  for (const tab of tabs) {
    await tab.enter(room);
    await tab.page.getByText('The AI assistant is on').waitFor();
  }
  const streams = await Promise.all(tabs.map(recordStream));
  await tabs[0].say('@assistant Write a paragraph about the capital of France.');
  await eventually(() => ann.posted(room), 200_000).toHaveLength(1);
  const { text } = (await ann.posted(room))[0]!;
  expect(text).toContain('Paris');
  for (const stream of streams) {
    const steps = await stream.jsonValue();
    expect(steps.length).toBeGreaterThan(2);
    expect(steps.filter((step) => !letters(text).startsWith(letters(step)))).toEqual([]);
  }
  for (const tab of tabs) await eventually(async () => (await tab.texts).slice(1).map(letters)).toEqual([letters(text)]);
  await picture(tabs[1], 'assistant-llama');
  await eventually(async () => Math.min(...(await tokenCounts(node)))).toBeGreaterThan(10);
});

test('a summary shrinks to the real context window, and an oversized question is refused', async () => {
  const room = await ann.group(ben);
  for (let n = 1; n <= 40; n++) await ann.post(room, `We agreed to repaint meeting room ${n} before the end of the month.`);
  await ben.summarize(room);
  const summary = { outcome: expect.stringMatching(/complete|truncated/), text: expect.stringMatching(/\w/), summary: { partial: true } };
  await eventually(() => ben.answers(room), 200_000).toMatchObject([summary]);
  expect((await ann.answerTo(room, await ann.mention(room, 'word '.repeat(1_000)))).outcome).toBe('context_overflow');
});
