// Forwarding, links to messages, receipts and typing in a thread, and the number of requests that open a room.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Actor } from '../api/support/actor';
import { eventually, openBrowser, Tab } from '../src/browser';
import { misfits, picture, serious } from '../src/look';
import { HubbubNode } from '../src/node';
import { postFile } from '../src/privacy';

let node: HubbubNode, browser: Browser, ann: Actor, ben: Actor, anns: Tab, bens: Tab;
let workspace: string, leads: string, launch: string, question: number;

beforeAll(async () => {
  [node, browser] = await Promise.all([HubbubNode.start(), openBrowser()]);
  [ann, ben] = await Actor.several(node.url, 'Ann Lee', 'Ben Okafor');
  workspace = await ann.create('workspace', [ben], { name: 'Acme' });
  leads = await ann.create('channel', [], { workspace, name: 'leads' });
  launch = await ann.create('channel', [ben], { workspace, name: 'launch' });
  question = await ben.post(launch, 'When do we ship?');
  [anns, bens] = await Promise.all([Tab.signedIn(browser, node.url, ann), Tab.signedIn(browser, node.url, ben)]);
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

async function inspect(tab: Tab, name: string) {
  for (const width of [375, 1280]) {
    await tab.page.setViewportSize({ width, height: 800 });
    await eventually(() => misfits(tab)).toEqual([]);
    await picture(tab, `share-${name}-${width}`);
  }
  expect(await serious(tab)).toEqual([]);
}

test('a forward shows its files to everyone, and a link its text only to those who may read it', async () => {
  await postFile(node.url, ann, leads, 'plan.txt', 'steps');
  const secret = await ann.post(leads, 'The budget is final');
  await anns.enter(leads);
  await anns.menu('plan.txt', 'Forward');
  const dialog = anns.page.getByRole('dialog', { name: 'Forward message' });
  await dialog.getByRole('option', { name: 'launch' }).click();
  await dialog.getByLabel('Comment').fill('Please read this');
  await inspect(anns, 'dialog');
  await dialog.getByRole('button', { name: 'Forward' }).click();
  await dialog.waitFor({ state: 'detached' });
  await ann.post(launch, `See ${node.url}/r/${leads}/${secret}`);

  await Promise.all([anns.enter(launch), bens.enter(launch)]);
  const link = bens.message('Please read this').getByRole('link', { name: 'Download plan.txt' });
  expect(await (await fetch((await link.getAttribute('href'))!)).text()).toBe('steps');
  await anns.message('The budget is final').getByRole('link', { name: '#leads', exact: true }).waitFor();
  await inspect(anns, 'cards');
  expect(await bens.list.innerText()).not.toMatch(/budget|#leads/);
  for (const seq of [secret, secret - 1]) await ann.ask(`DELETE /rooms/${leads}/messages/${seq}`);
  await anns.message('no longer available').waitFor();
  await anns.message('The budget is final').waitFor({ state: 'detached' });
});

test('a forward reaches a colleague without a direct room, and its comment mentions', async () => {
  await anns.menu('When do we ship?', 'Forward');
  const dialog = anns.page.getByRole('dialog', { name: 'Forward message' });
  await dialog.getByRole('combobox').fill('okafor');
  await dialog.getByRole('option', { name: 'Ben Okafor', selected: true }).waitFor();
  await anns.page.keyboard.press('Enter');
  await anns.page.keyboard.type(`@${ben.name} look`);
  await anns.page.keyboard.press('Enter');
  await dialog.waitFor({ state: 'detached' });
  expect(await ben.texts(await ben.direct(ann))).toEqual([expect.stringContaining(`<@${ben.id}> look`)]);
});

test('a thread has its own receipts and typing line', async () => {
  await ann.post(launch, 'On Thursday', { thread: { root: question } });
  await anns.enter(launch);
  await anns.page.locator(`[data-thread="${question}"]`).click();
  const thread = anns.page.getByRole('complementary', { name: 'Thread' });
  await bens.page.getByRole('link', { name: /^Threads/ }).click();
  const entry = bens.page.getByRole('link', { name: /On Thursday/ });
  await entry.waitFor();
  await inspect(bens, 'threads');
  await thread.locator('[data-ticks="delivered"]').waitFor();
  await entry.click();
  await thread.getByRole('button', { name: 'Read by 1' }).click();
  await anns.page.getByRole('dialog').getByText('Ben Okafor').waitFor();
  await anns.page.keyboard.press('Escape');
  await bens.composer.last().fill('Good');
  await thread.getByText('is typing').waitFor();
  expect(await anns.page.locator('[data-typing]').count()).toBe(1);
  await inspect(anns, 'typing');
});

test('a room with a new member, files, a thread, a forward and a link opens with two requests', async () => {
  const cat = await Actor.signUp(node.url, 'Cat');
  // A new member makes the page reload the affiliations that it shows, two seconds later.
  await Promise.all([anns.page.waitForResponse(/me\/affiliations/), ann.setRole(workspace, cat, 'member')]);
  const room = await cat.create('channel', [ben], { workspace, name: 'design' });
  for (const name of ['a.txt', 'b.txt', 'c.txt']) await postFile(node.url, cat, room, name, name);
  await ben.ask(`POST /rooms/${room}/forwards`, { room: launch, seq: question });
  const root = await cat.post(room, `${node.url}/r/${launch}/${question}`);
  await cat.post(room, 'A reply', { thread: { root } });
  await cat.setRole(room, ann, 'member');
  await anns.page.locator(`[data-room="${room}"]`).waitFor();

  // The client stops collecting reads after two seconds. Without that timer, the count does not depend on the machine's speed.
  await anns.page.evaluate(() => {
    const schedule = window.setTimeout.bind(window);
    Object.assign(window, { setTimeout: (run: () => void, ms?: number) => (ms === 2_000 ? 0 : schedule(run, ms)) });
  });
  const requests: string[] = [];
  anns.page.on('request', (request) => request.url().includes('/v1/') && requests.push(`${request.url()} ${request.postData()}`));
  await anns.enter(room);
  await eventually(() => anns.list.getByRole('link', { name: /^Download/ }).count()).toBe(3);
  await eventually(() => anns.message('When do we ship?').count()).toBe(2);
  await anns.page.locator(`[data-thread="${root}"]`).waitFor();
  await eventually(() => requests.join()).toMatch(new RegExp(`pictures[^"]*${cat.id}`));
  expect(requests, requests.join('\n')).toHaveLength(2);
});
