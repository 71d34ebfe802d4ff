// Peer-to-peer calls in Chromium, between users on different nodes.

import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, type Tab } from '../src/browser';
import { callTab, enterCall, expectMedia, expectNoIceServers, openCallBrowser, PHONE, stage, tile } from '../src/calls';
import { button, confirm, link, sees } from '../src/controls';
import { Group } from '../src/group';
import { misfits, picture, serious } from '../src/look';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

let group: Group, browser: Browser, api: Api, ann: Person, ben: Person, direct: string, team: string, a: Tab, b: Tab;

beforeAll(async () => {
  [group, browser] = await Promise.all([
    Group.start(3, { HUBBUB_CALLS_RING_S: '300', HUBBUB_CALLS_PARTICIPANT_TIMEOUT_S: '60' }),
    openCallBrowser(['--host-resolver-rules=MAP hubbub.test 127.0.0.1', '--no-proxy-server']),
  ]);
  api = new Api(group.urls[0]!);
  [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  [direct, team] = [await api.room(ann, 'direct', {}, [ben]), await api.room(ann, 'group', { name: 'Team' }, [ben])];
  [a, b] = await Promise.all([callTab(browser, group.urls[0]!, ann, direct), callTab(browser, group.urls[1]!, ben, undefined, PHONE)]);
});
afterAll(async () => {
  await browser?.close();
  await group?.stop();
});

const bothHaveMedia = () => Promise.all([expectMedia(a, 1), expectMedia(b, 1)]);
const openDevices = (tab: Tab) => tab.page.evaluate(() => window.captured.filter(({ readyState }) => readyState === 'live').length);

async function inspect(tab: Tab, name: string) {
  await picture(tab, `call-${name}`);
  expect([...(await misfits(tab)), ...(await serious(tab))]).toEqual([]);
}

test('a call rings on every device until one answers, and carries video and audio', async () => {
  const insecure = await callTab(browser, group.urls[2]!.replace('127.0.0.1', 'hubbub.test'), ben, team);
  await button(insecure, 'Call').click();
  await sees(insecure, 'only over HTTPS');
  await confirm(insecure, 'Close');

  await insecure.page.keyboard.press('Control+k');
  await insecure.page.getByRole('dialog').waitFor();
  await enterCall(a);
  await Promise.all([sees(a, 'Ringing…'), sees(b, 'Ann is calling'), sees(insecure, 'Ann is calling')]);
  // A trial click fails while the open dialog covers the button.
  await button(insecure, 'Decline').click({ trial: true });
  await picture(insecure, 'call-above-dialog');
  await inspect(b, 'ringing');
  await button(b, 'Answer with video').click();
  await insecure.page.getByText('Ann is calling').waitFor({ state: 'detached' });
  await insecure.close();
  await bothHaveMedia();
  await eventually(() =>
    tile(a, 'Ben')
      .locator('video')
      .evaluate((video: HTMLVideoElement) => video.videoWidth),
  ).toBeGreaterThan(0);
  await expectNoIceServers(a);
  await inspect(b, 'phone');
  await picture(a, 'call-desktop');
});

test('active speaker, mute, camera, screen share and the mini player', async () => {
  await tile(b, 'Ann').and(b.page.locator('[data-speaking]')).waitFor();
  for (const name of ['Mute', 'Turn camera off']) await button(a, name).click();
  await tile(b, 'Ann').getByRole('img', { name: 'Muted' }).waitFor();
  await tile(b, 'Ann').locator('video').waitFor({ state: 'detached' });
  expect(await openDevices(a)).toBe(1);
  for (const name of ['Unmute', 'Turn camera on', 'Share screen']) await button(a, name).click();
  await tile(b, 'Ann (screen)').waitFor();
  await expectMedia(b, 2, 1);
  await picture(b, 'call-screen');
  await button(a, 'Stop sharing').click();
  await tile(b, 'Ann (screen)').waitFor({ state: 'detached' });

  await a.enter(team);
  const player = a.page.getByRole('complementary', { name: 'Current call' });
  await player.locator('video').waitFor();
  await expectMedia(a, 1);
  await picture(a, 'call-mini');
  await player.locator(link(a, 'Ben')).click();
  await stage(a).waitFor();
});

test('killing chat nodes, even all of them, does not interrupt the media', async () => {
  for (const node of [0, 1, 2]) {
    await group.kill(node);
    await bothHaveMedia();
  }
  await Promise.all([0, 1, 2].map((node) => group.run(node)));
  for (const tab of [a, b]) {
    await tab.page.evaluate(() => dispatchEvent(new Event('online')));
    await tab.say(tab === a ? 'Ann is back' : 'Ben is back');
  }
  await Promise.all([a.message('Ben is back').waitFor(), b.message('Ann is back').waitFor()]);
  await bothHaveMedia();
  for (const tab of [a, b])
    expect(await tab.page.evaluate(() => window.connections.map((each) => each.connectionState))).toEqual(['connected']);

  await button(b, 'Hang up').click();
  await stage(a).waitFor({ state: 'detached' });
  await sees(a, /Call ended · \d+:\d\d/);
  expect([await openDevices(a), await openDevices(b)]).toEqual([0, 0]);
});

test('device problems are explained, and declined and missed calls appear in history', async () => {
  await a.page.evaluate(() => (window.cameraError = 'NotAllowedError'));
  await button(a, 'Call').click();
  await sees(a, 'Allow it in the site settings');
  await a.page.evaluate(() => (window.cameraError = 'NotFoundError'));
  await confirm(a, 'Turn camera on');
  await sees(a, 'No camera was found');
  await inspect(a, 'check');
  await confirm(a, 'Start call');
  await button(b, 'Decline').click();
  await a.message('Call declined').waitFor();

  await a.page.evaluate(() => delete window.cameraError);
  await enterCall(a);
  await sees(b, 'Ann is calling');
  await button(a, 'Hang up').click();
  await Promise.all([a.message('No answer').waitFor(), b.message('Missed call from Ann').waitFor()]);
  await picture(b, 'call-history');
  expect(await misfits(b)).toEqual([]);
});

test('a failed connection is explained and can be retried, and an encrypted room says how the call is protected', async () => {
  await api.ask('PUT', `/v1/rooms/${direct}/encryption`, ann);
  const offer = (address: string) => Promise.all([a, b].map(({ page }) => page.evaluate((to) => (window.candidateAddress = to), address)));
  await offer('none');
  await enterCall(a);
  await button(b, 'Answer').click();
  await stage(a).getByText('This call is end-to-end encrypted, but').waitFor();
  await tile(a, 'Ben').getByText('Connecting…').waitFor();
  await a.page.evaluate(() => {
    const now = performance.now.bind(performance);
    performance.now = () => now() + 60_000;
  });
  await sees(a, 'set up a TURN server');
  await picture(a, 'call-failed');
  await button(a, 'Try again').click();
  await offer('127.0.0.1');
  await a.page.evaluate(() => dispatchEvent(new Event('online')));
  await Promise.all([expectMedia(a, 0, 1), expectMedia(b, 1)]);
  await button(a, 'Hang up').click();
  await a.list.locator('article').last().getByText('Call ended').waitFor();
});
