// The assistant in the browser, with a scripted model.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api } from '../src/api';
import { Asker } from '../src/assistant';
import { eventually, openBrowser, Tab } from '../src/browser';
import { misfits, picture, serious } from '../src/look';
import { ModelServer } from '../src/model-server';
import { workspaceWithChannel } from '../src/moderation';
import { HubbubNode } from '../src/node';
import { allHits, searchAs } from '../src/search';

let node: HubbubNode, model: ModelServer, browser: Browser, ann: Asker, ben: Asker, desktop: Tab, room: string;

beforeAll(async () => {
  model = await ModelServer.start();
  [node, browser] = await Promise.all([HubbubNode.start([], model.env), openBrowser()]);
  [ann, ben] = [await Asker.signUp(node.url, 'Ann'), await Asker.signUp(node.url, 'Ben')];
  ({ room } = await workspaceWithChannel(new Api(node.url), ann.person, [ben.person]));
  desktop = await Tab.signedIn(browser, node.url, ann.person);
});
afterAll(() => Promise.all([browser.close(), node.stop()]).finally(() => model.stop()));

test('a moderator turns it on, and members watch an answer until it is stopped', { timeout: 120_000 }, async () => {
  const { page } = desktop;
  const source = await ben.post(room, 'The launch is on Friday');
  const phone = await Tab.signedIn(browser, node.url, ben.person, { viewport: { width: 360, height: 740 }, locale: 'de' });
  await Promise.all([desktop.enter(room), phone.enter(room)]);
  await page.getByRole('heading', { name: 'general', level: 1 }).click();
  await page.getByRole('switch', { name: 'AI assistant' }).click();
  await page.getByLabel('Instructions for the assistant').fill('Be brief.');
  await page.getByRole('button', { name: 'Save instructions' }).click();
  await eventually(() => ben.settings(room)).toMatchObject({ instructions: 'Be brief.' });
  await picture(desktop, 'assistant-settings');
  await page.keyboard.press('Escape');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await phone.page.getByText('Der KI-Assistent ist an').waitFor();

  const previews: string[] = [];
  page.on('request', (request) => request.url().endsWith('/link-previews') && previews.push(request.postData()!));
  await eventually(() => allHits(searchAs(node.url, ann.person), 'launch')).toHaveLength(1);
  await desktop.say('@assistant When is the launch?');
  const call = (await model.next()).send('It is on **Friday**.');
  const [own, other] = [
    page.getByRole('region', { name: 'Assistant is answering' }),
    phone.page.getByRole('region', { name: 'Der Assistent antwortet' }),
  ];
  await other.getByText('It is on Friday.').waitFor();
  await phone.page.reload();
  await other.getByText('It is on Friday.').waitFor();
  call.send(' See http://127.0.0.1:1/model');
  for (const card of [own, other]) await card.getByText('It is on Friday. See').waitFor();
  expect(await other.getByRole('button').count()).toBe(0);
  expect([...(await misfits(phone)), ...(await serious(desktop))]).toEqual([]);
  await picture(desktop, 'assistant-streaming');
  await picture(phone, 'assistant-streaming-phone');

  await own.getByRole('button', { name: 'Stop' }).click();
  await phone.message('It is on Friday.').getByText('Gestoppt.').waitFor();
  await own.waitFor({ state: 'detached' });
  await page.getByRole('group', { name: 'Sources' }).locator(`[data-quote="${source}"]`).getByText('The launch is on Friday').waitFor();
  await picture(phone, 'assistant-posted-phone');
  await desktop.say('Compare http://127.0.0.1:1/user');
  await eventually(() => previews.join()).toContain('/user');
  expect(previews.join()).not.toContain('/model');
  await phone.close();
});

test('/summarize covers what was unread on entering, or the open thread', { timeout: 120_000 }, async () => {
  const { page } = desktop;
  await page.goto('about:blank');
  const group = await ann.group(ben);
  const { seq, ordinal } = await new Api(node.url).post(ben.person, group, 'Old news');
  await ann.request('PUT', `/v1/rooms/${group}/read`, { seq, ordinal });
  const root = await ben.post(group, 'We moved the review');
  await page.goto(`${node.url}/r/${group}`);
  await eventually(() => ann.request('GET', `/v1/rooms/${group}`)).toMatchObject({ read_seq: root });
  await desktop.say('/summarize ');
  const call = await model.next();
  expect(call.body.messages[1]!.content).toMatch(/^Ben: We moved the review\n\nSummarize/);
  call.finish('- The review has a new date');
  const summary = page.getByRole('region', { name: 'Summary of unread messages' });
  await summary.getByText('The review has a new date').waitFor();

  await desktop.tool('We moved the review', 'Reply in thread');
  const thread = page.getByRole('complementary', { name: 'Thread' });
  await picture(desktop, 'assistant-summary');
  await summary.getByRole('button', { name: 'Close' }).click();
  await summary.waitFor({ state: 'detached' });
  await thread.locator('textarea').fill('/summarize ');
  await thread.locator('textarea').press('Enter');
  (await model.next()).refuse(429, 'insufficient_quota');
  await thread.getByRole('region', { name: 'Summary of this thread' }).getByText('rate limit or quota').waitFor();
  expect(desktop.complaints).toEqual([]);
});

test('a user writes to the assistant directly', async () => {
  const { page } = desktop;
  await page.goto(`${node.url}/r/${await ann.direct()}`);
  await page.getByText('Your messages here are sent to the AI model test-model').waitFor();
  await desktop.say('Hello');
  (await model.next()).finish('Hello Ann');
  await desktop.message('Hello Ann').waitFor();
  await picture(desktop, 'assistant-direct');
  expect(await page.getByRole('button', { name: 'Call', exact: true }).count()).toBe(0);
});

test("the refusal of /summarize is in the user's language", async () => {
  const group = await ann.group(ben);
  await ann.update(group, { enabled: false });
  const german = await Tab.signedIn(browser, node.url, ann.person, { locale: 'de' });
  await german.enter(group);
  await german.say('/summarize ');
  await german.page.getByText('Der Assistent ist in dieser Unterhaltung nicht eingeschaltet.').waitFor();
  await german.close();
});
