// A bot's streamed message and its buttons in the browser.

import { onButtonClick, openStream, withButtons } from '@hubbub/sdk/bots';
import { expect, onTestFinished, test } from 'vitest';
import { Backend } from '../src/backend';
import { connectedBot } from '../src/bot';
import { eventually, openBrowser, Tab } from '../src/browser';
import { misfits, picture, serious } from '../src/look';

test('members watch a stream, also after a reload, and click the buttons of its message', { timeout: 120_000 }, async () => {
  const [backend, browser] = await Promise.all([Backend.start(), openBrowser()]);
  onTestFinished(() => browser.close().finally(() => backend.stop()));
  const [bot, { admin }, clicks] = [await connectedBot(backend, 'Shop Helper'), backend, [] as string[]];
  const { id: room } = await backend.server.ensureRoom({ external_id: 'r', settings: { name: 'Order 1042' }, members: [admin.id, bot.id] });
  onButtonClick(bot.client, ({ button }) => clicks.push(button));
  const desktop = await Tab.signedIn(browser, backend.node.url, admin);
  const phone = await Tab.signedIn(browser, backend.node.url, admin, { viewport: { width: 360, height: 740 }, colorScheme: 'dark' });
  await desktop.enter(room);
  await desktop.say('Where is my parcel?');

  const stream = await openStream(bot.client, room);
  const card = (tab: Tab) => tab.page.getByRole('region', { name: 'Shop Helper is writing' });
  stream.append('Your parcel is **late**.');
  await card(desktop).getByText('Your parcel is late.').waitFor();
  await phone.enter(room);
  stream.append(' Would you like a refund?');
  for (const [name, tab] of Object.entries({ desktop, phone })) {
    await card(tab).getByText('Your parcel is late. Would you like a refund?').waitFor();
    expect([...(await misfits(tab)), ...(await serious(tab))]).toEqual([]);
    await picture(tab, `stream-${name}`);
  }

  const { seq } = await stream.finish({
    buttons: [
      { id: 'refund', label: 'Refund me', style: 'primary' },
      { id: 'wait', label: '<b>I will wait</b> for as long as it takes the parcel to arrive' },
      { id: 'cancel', label: 'Cancel the order', style: 'danger' },
    ],
  });
  for (const [name, tab] of Object.entries({ desktop, phone })) {
    await card(tab).waitFor({ state: 'detached' });
    await tab.page.getByRole('button', { name: '<b>I will wait</b>' }).waitFor();
    expect([...(await misfits(tab)), ...(await serious(tab))]).toEqual([]);
    await picture(tab, `buttons-${name}`);
  }
  await desktop.page.getByRole('button', { name: 'Refund me' }).click();
  await eventually(() => clicks).toEqual(['refund']);

  const body = { custom: withButtons([{ id: 'refund', label: 'Refunded', disabled: true }]) };
  await bot.client.auth.ask(`/v1/rooms/${room}/messages/${seq}`, { method: 'PATCH', body });
  await desktop.page.getByRole('button', { name: 'Refunded', disabled: true }).waitFor();
  await phone.page.reload();
  await phone.page.getByRole('button', { name: 'Refunded', disabled: true }).waitFor();
  expect(await desktop.page.getByRole('button', { name: 'Cancel the order' }).count()).toBe(0);
});
