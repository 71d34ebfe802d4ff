// The client under a path prefix.

import { expect, onTestFinished, test } from 'vitest';
import { eventually, openBrowser, Tab } from '../src/browser';
import { button, setUp, signUp, takeLink } from '../src/controls';
import { HubbubNode } from '../src/node';
import { startPrefixProxy } from '../src/prefix';
import { setupCode } from '../src/setup-link';

test('under /chat/, assets, API, socket, links, manifest and the offline shell stay inside the prefix', async () => {
  const [node, browser] = await Promise.all([HubbubNode.start(), openBrowser([], { serviceWorkers: true })]);
  const proxy = await startPrefixProxy(node.url, '/chat');
  onTestFinished(async () => {
    await browser.close();
    proxy.stop();
    await node.stop();
  });
  const ann = await Tab.open(browser, proxy.url, { permissions: ['clipboard-read', 'clipboard-write'] });
  await setUp(ann, 'invite', setupCode(node.url));
  await button(ann, 'Invite people').click();
  await button(ann, 'Create link').click();
  const invite = await takeLink(ann);
  expect(invite).toContain(`${proxy.url}/join#`);

  const ben = await Tab.open(browser, proxy.url);
  await ben.page.goto(invite);
  await signUp(ben, 'Ben', 'ben');
  await ben.say('behind a prefix');
  await ann.menu('behind a prefix', 'Copy link');
  const clipboard = () => ann.page.evaluate(() => navigator.clipboard.readText());
  await eventually(clipboard).toContain(`${proxy.url}/r/`);
  await ben.page.goto(await clipboard());
  await ben.say('after a reload');
  await ann.message('after a reload').waitFor();

  const manifestUrl = await ann.page.locator('link[rel="manifest"]').evaluate((element: HTMLLinkElement) => element.href);
  const manifest = (await (await fetch(manifestUrl)).json()) as { start_url: string; icons: [{ src: string }] };
  expect([manifest.start_url, manifest.icons[0].src].map((url) => new URL(url, manifestUrl).href)).toEqual([
    `${proxy.url}/`,
    `${proxy.url}/icon.svg`,
  ]);
  await eventually(() => ann.page.evaluate(() => navigator.serviceWorker.controller?.scriptURL)).toBe(`${proxy.url}/sw.js`);
  expect([...proxy.refused, ...ann.strangers, ...ann.complaints, ...ben.strangers, ...ben.complaints]).toEqual([]);

  proxy.stop();
  await ann.page.reload();
  await ann.page.getByPlaceholder('Message #general').waitFor();
});
