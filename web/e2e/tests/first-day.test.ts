// A team's first day, from an empty data directory and through the UI alone.

import { expect, onTestFinished, test } from 'vitest';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, confirm, field, link, row, rowAction, sees, setUp, signUp, takeLink } from '../src/controls';
import { HubbubNode } from '../src/node';

test('set up, invite two colleagues by link, talk, promote one and remove the other, who loses access', { timeout: 120_000 }, async () => {
  const [node, browser] = await Promise.all([HubbubNode.start(), openBrowser([], { serviceWorkers: true })]);
  onTestFinished(async () => {
    await browser.close();
    await node.stop();
  });
  const [ann, ben, cat] = [await Tab.open(browser, node.url), await Tab.open(browser, node.url), await Tab.open(browser, node.url)];
  await setUp(ann);
  await ann.say('Welcome aboard');

  await button(ann, 'Invite people').click();
  await ann.page.getByText('Options').click();
  await field(ann, 'Maximum uses').fill('5');
  await button(ann, 'Create link').click();
  const invite = await takeLink(ann);
  for (const [tab, name] of [
    [ben, 'Ben'],
    [cat, 'Cat'],
  ] as const) {
    await tab.page.goto(invite);
    await sees(tab, 'Ann Lee invited you to join as a member.');
    await signUp(tab, name, name);
    await tab.message('Welcome aboard').waitFor();
    await sees(ann, `${name} joined by invite link`);
    await tab.say(`Hello from ${name}`);
    await ann.message(`Hello from ${name}`).waitFor();
  }
  for (const tab of [ann, ben, cat]) await eventually(() => tab.texts).toEqual(['Welcome aboard', 'Hello from Ben', 'Hello from Cat']);

  expect(await button(ben, 'Invite people').count()).toBe(0);
  await link(ann, 'Workspace settings').click();
  await rowAction(ann, 'Ben', 'Make moderator');
  await row(ann, '@ben').getByText('moderator').waitFor();
  await button(ben, 'Invite people').waitFor();

  await rowAction(ann, 'Cat', 'Remove from workspace');
  await confirm(ann, 'Remove from workspace');
  await row(ann, '@cat').waitFor({ state: 'detached' });
  await sees(cat, 'You do not have access to this conversation.');
  await link(ann, 'Invitations').click();
  await sees(ann, '2 of 5 used');
  await link(ann, 'Back to conversations').click();
  await ben.say('Just the two of us');
  await ann.message('Just the two of us').waitFor();

  await cat.page.reload();
  await sees(cat, 'You do not have access to this conversation.');
  expect(await cat.page.getByText(/Acme|general|Welcome aboard|Just the two/).count()).toBe(0);
  await cat.page.goto(invite);
  await button(cat, 'Accept invitation').click();
  await sees(cat, 'You cannot rejoin this workspace with this link.');
  expect([...ann.complaints, ...ben.complaints, ...ann.strangers]).toEqual([]);
});
