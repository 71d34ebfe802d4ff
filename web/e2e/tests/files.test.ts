// One member shares media in the browser and another opens it.

import { readFileSync } from 'node:fs';
import type { Browser, Locator, Route } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { roomMenu } from '../src/controls';
import { FileClient } from '../src/files';
import { misfits, picture, serious } from '../src/look';
import { generate, heic, PDF, phonePhoto, png, video } from '../src/media';
import { HubbubNode } from '../src/node';
import { storedRows } from '../src/release/storage';
import { needs } from '../src/tools';

let node: HubbubNode, browser: Browser, ann: Tab, ben: Tab, room: string, workspace: string, first: Person, second: Person;

const button = (tab: Tab, name: string) => tab.page.getByRole('button', { name, exact: true });
const file = (name: string, buffer: Buffer, mimeType = 'application/octet-stream') => ({ name, buffer, mimeType });
const pixels = (image: Locator) => image.evaluate((element: HTMLImageElement) => [element.naturalWidth, element.naturalHeight]);
const played = (media: Locator) => media.evaluate((element: HTMLMediaElement) => element.played.length);

async function attach(item: string) {
  await button(ann, 'Attach').click();
  await button(ann, item).click();
}

const transfer = (kind: 'paste' | 'drop', name: string, bytes: number) =>
  ann.composer.evaluate(
    (field, given) => {
      const data = new DataTransfer();
      data.items.add(new File([new Uint8Array(given.bytes)], given.name));
      const options = { bubbles: true, cancelable: true, clipboardData: data, dataTransfer: data };
      field.dispatchEvent(given.kind === 'paste' ? new ClipboardEvent('paste', options) : new DragEvent('drop', options));
    },
    { kind, name, bytes },
  );

beforeAll(async () => {
  [node, browser] = await Promise.all([
    HubbubNode.start(),
    openBrowser(['--use-fake-device-for-media-stream', '--use-fake-ui-for-media-stream']),
  ]);
  const api = new Api(node.url);
  [first, second] = [await api.person('Ann'), await api.person('Ben')];
  workspace = await api.room(first, 'workspace', { name: 'Team' }, [second]);
  room = await api.room(first, 'channel', { name: 'photos', workspace }, [second]);
  ann = await Tab.signedIn(browser, node.url, first, { permissions: ['microphone'], serviceWorkers: 'block' });
  ben = await Tab.signedIn(browser, node.url, second);
  for (const tab of [ann, ben]) await tab.enter(room);
}, 120_000);
afterAll(async () => {
  await browser?.close();
  await node?.stop();
});

test('a phone photo, a video and a PDF are shared and opened', async () => {
  const files = [file('garden.jpg', phonePhoto(), 'image/jpeg'), file('clip.mov', video()), file('plan.pdf', PDF)];
  const [chooser] = await Promise.all([ann.page.waitForEvent('filechooser'), attach('Photos and files')]);
  await chooser.setFiles(files);
  await button(ann, 'Remove plan.pdf').waitFor();
  await ann.say('From the weekend');
  await eventually(() => pixels(button(ben, 'Open garden.jpg').locator('[data-loaded]')), 40_000).toEqual([720, 960]);
  await button(ben, 'Open garden.jpg').click();
  await eventually(() => pixels(ben.page.locator('.viewer img'))).toEqual([1200, 1600]);
  await picture(ben, 'files-viewer');
  await ben.page.keyboard.press('ArrowRight');
  await eventually(
    () => ben.page.locator('video').evaluate((element: HTMLVideoElement) => element.played.length && element.videoWidth),
    100_000,
  ).toBe(320);
  await ben.page.goBack();
  await ben.page.locator('.viewer').waitFor({ state: 'detached' });
  await ben.page.goForward();
  await ben.page.locator('.viewer').waitFor();
  await ben.page.keyboard.press('Escape');
  const [download] = await Promise.all([
    ben.page.waitForEvent('download'),
    ben.page.getByRole('link', { name: 'Download plan.pdf' }).click(),
  ]);
  expect([download.suggestedFilename(), readFileSync(await download.path())]).toEqual(['plan.pdf', PDF]);
}, 180_000);

test('a voice note is recorded with its waveform, and keeps playing on another page', async () => {
  needs('ffmpeg'); // For the first test's message.
  await attach('Voice note');
  await ann.page.getByRole('timer').filter({ hasNotText: '0:00' }).waitFor();
  await ann.page.locator('.recorder i[style*="100%"]').first().waitFor();
  expect([await ann.composer.isVisible(), await button(ann, 'Attach').isVisible()]).toEqual([false, false]);
  await picture(ann, 'files-recording');
  await button(ann, 'Send recording').click();
  await ben.list.getByRole('group', { name: 'Voice note' }).getByRole('link', { name: 'Download' }).waitFor();
  await picture(ben, 'files-voice-note');
  // The note is short, and must not end before the test does.
  await ben.page.evaluate(() => addEventListener('loadstart', ({ target }) => Object.assign(target!, { loop: true }), true));
  await button(ben, 'Play').click();
  const audio = ben.page.locator('audio');
  await eventually(() => played(audio)).toBe(1);
  await ben.page.getByRole('link', { name: 'Saved' }).click();
  const bar = ben.page.getByRole('region', { name: 'Voice note' });
  await bar.getByRole('button', { name: 'Playback speed' }).click();
  await eventually(() => audio.evaluate((element: HTMLAudioElement) => [element.paused, element.playbackRate])).toEqual([false, 1.5]);
  await bar.getByRole('link', { name: 'Ann' }).click();
  await ben.list.getByRole('button', { name: 'Pause' }).click();
  await eventually(() => audio.evaluate((element: HTMLAudioElement) => element.paused)).toBe(true);
  expect(await ben.list.locator('.waveform i[style*="100%"]').count()).toBeGreaterThan(0);
  expect(await ben.texts).toEqual(['From the weekend']);
});

test('a pasted file shows progress and resumes after a failure, and cancelling a dropped one returns its caption', async () => {
  const held: Route[] = [];
  let holding = true;
  await ann.page.route('**/v1/uploads/*', async (route) => {
    if (holding && Number(route.request().headers()['upload-offset']) > 0) held.push(route);
    else await route.continue();
  });
  await transfer('paste', 'pasted.bin', 600_000);
  await eventually(() => held.length).toBe(1);
  await eventually(() => ann.page.getByRole('progressbar').getAttribute('value')).toBe('262144');
  await ann.say('The data');
  await held[0]!.fulfill({ status: 503, json: { code: 'read_only' } });
  await ann.page.getByText('The server has no space for this file.').waitFor();
  await transfer('drop', 'dropped.bin', 600_000);
  await eventually(() => held.length).toBe(2);
  await ann.say('Wrong file');
  await picture(ann, 'files-uploading');
  await button(ann, 'Remove dropped.bin').click();
  await eventually(() => ann.composer.inputValue()).toBe('Wrong file');
  await ann.composer.fill('');
  holding = false;
  const [resumed] = await Promise.all([
    ann.page.waitForRequest((request) => request.method() === 'PATCH'),
    button(ann, 'Try again').click(),
  ]);
  expect(resumed.headers()['upload-offset']).toBe('262144');
  await ben.message('The data').getByText('600 kB').waitFor();
});

test('pictures, custom emoji and stickers reach the other member', async () => {
  const image = file('rainbow.png', png(200, 200), 'image/png');
  await ann.page.goto(`${node.url}/workspace/${workspace}/emoji`);
  for (const pack of ['', 'Colours']) {
    await ann.page.getByLabel('Images').setInputFiles({ ...image, name: 'team logo.png' });
    await ann.page.getByLabel('Sticker pack').fill(pack);
    await button(ann, 'Upload').click();
    await ann.page
      .getByRole('listitem')
      .getByText(pack || ':team_logo:')
      .waitFor();
  }
  await picture(ann, 'files-emoji');
  await ann.page.getByRole('link', { name: 'General' }).click();
  const [chooser] = await Promise.all([ann.page.waitForEvent('filechooser'), button(ann, 'Choose picture').click()]);
  await chooser.setFiles(image);
  await eventually(() => pixels(ben.page.locator(`[data-picture="rooms/${workspace}"]`))).toEqual([200, 200]);
  await ann.enter(room);
  await ann.composer.pressSequentially(':team_l');
  await ann.page.getByRole('option', { name: 'team_logo' }).click();
  await ann.composer.press('Enter');
  await eventually(() => pixels(ben.list.getByAltText(':team_logo:'))).toEqual([200, 200]);
  await button(ann, 'Emoji').click();
  await ann.page.getByPlaceholder('Search emoji').fill('rocket');
  await ann.page.getByRole('region', { name: 'Search results' }).waitFor();
  await ann.page.getByPlaceholder('Search emoji').fill('team_logo');
  await ann.page.getByTitle(':team_logo:').and(ann.page.getByRole('button')).waitFor();
  expect(await ann.page.getByText('No emoji found').count()).toBe(0);
  await ann.page.keyboard.press('Enter');
  await eventually(() => ann.composer.inputValue()).toBe(':team_logo:');
  await ann.composer.fill('');
  for (const [sticker, name, side] of [
    ['team_logo', 'team_logo.jpeg', 200],
    ['Party', 'Party.png', 320],
  ] as const) {
    await attach('Sticker');
    await picture(ann, 'files-stickers');
    await button(ann, sticker).click();
    await eventually(() => pixels(button(ben, `Open ${name}`).locator('img'))).toEqual([side, side]);
  }
}, 120_000);

test('the Files panel lists everything except stickers, and the room fits a phone', async () => {
  needs('ffmpeg'); // For the first test's files.
  await button(ben, 'Files').click();
  await eventually(() => ben.page.getByRole('complementary', { name: 'Files' }).getByRole('listitem').count()).toBe(5);
  await picture(ben, 'files-panel');
  expect(await serious(ben)).toEqual([]);
  await ben.page.getByRole('tab', { name: 'Media' }).click();
  await ben.page.getByRole('tabpanel').getByRole('button', { name: 'Open garden.jpg' }).waitFor();
  expect(await ben.page.getByRole('tabpanel').getByText('plan.pdf').count()).toBe(0);
  await ben.page.getByRole('tab', { name: 'Links' }).click();
  await ben.page.getByText('Links shared in this conversation appear here.').waitFor();
  await ann.say('See [the map](https://example.org/map), not `https://example.org/code`');
  await eventually(() => ben.page.getByRole('tabpanel').locator('.file-text > bdi').allInnerTexts()).toEqual(['example.org/map']);
  await ben.page.keyboard.press('Escape');
  await ben.page.setViewportSize({ width: 360, height: 740 });
  await eventually(() => misfits(ben)).toEqual([]);
  await picture(ben, 'files-phone');
  await roomMenu(ben, 'Files');
  await button(ben, 'Go to message').first().click();
  await ben.page.getByRole('complementary').waitFor({ state: 'detached' });
  expect([ben.strangers, ben.complaints.filter((complaint) => !complaint.includes('401'))]).toEqual([[], []]);
});

test('a HEIC photo and a long screenshot are readable in the list and in the viewer', async () => {
  for (const tab of [ann, ben]) await tab.page.goto(`${node.url}/r/${room}`);
  const files = [file('IMG_1.HEIC', heic()), file('long.jpg', generate('jpg', 'testsrc2=size=360x4000 -frames:v 1'))];
  const [chooser] = await Promise.all([ann.page.waitForEvent('filechooser'), attach('Photos and files')]);
  await chooser.setFiles(files);
  await button(ann, 'Remove long.jpg').waitFor();
  await ann.say('From the phone');
  await eventually(() => pixels(button(ben, 'Open IMG_1.HEIC').locator('[data-loaded]')), 40_000).toEqual([320, 240]);
  expect((await button(ben, 'Open long.jpg').boundingBox())?.width).toBe(160);
  await picture(ben, 'files-phone-media');
  await button(ben, 'Open IMG_1.HEIC').click();
  const shown = ben.page.locator('.viewer img');
  await eventually(() => pixels(shown)).toEqual([320, 240]);
  await ben.page.keyboard.press('ArrowRight');
  await eventually(async () => (await shown.boundingBox())?.height).toBe(4000);
  await picture(ben, 'files-long-screenshot');
}, 120_000);

test('the viewer names the sender and steps to the photos of earlier messages', async () => {
  needs('ffmpeg', 'vips'); // For the photos of earlier tests.
  const viewer = ben.page.locator('.viewer');
  await eventually(async () => {
    await ben.page.keyboard.press('ArrowLeft');
    return viewer.getAttribute('aria-label');
  }).toBe('garden.jpg');
  expect(await viewer.locator('small').innerText()).toMatch(/^Ann · /);
  expect(await button(ben, 'Previous file').isDisabled()).toBe(true);
});

test('a message whose upload a reload interrupted is still posted, and the draft stays', async () => {
  await ann.page.route('**/v1/uploads/*', () => undefined);
  await transfer('paste', 'slow.bin', 600_000);
  await ann.say('The caption');
  await ann.page.getByText('Sends when the upload is done').waitFor();
  await ann.composer.fill('More text');
  await eventually(() => storedRows(ann, 'hubbub-uploads', 'contents')).not.toBe('[]');
  ann.page.once('dialog', (dialog) => void dialog.accept());
  await ann.page.reload();
  await ann.message('The caption').getByRole('list', { name: 'Uploads' }).waitFor();
  await ann.page.unroute('**/v1/uploads/*');
  ann.page.once('dialog', (dialog) => void dialog.accept());
  await ann.page.reload();
  await ben.message('The caption').getByText('600 kB').waitFor();
  expect(await ann.composer.inputValue()).toBe('More text');
});

test('a sticker is left out of the Files panel although its message is not loaded', async () => {
  const api = new Api(node.url);
  const old = await api.room(first, 'group', { name: 'Old' }, [second]);
  for (const [name, sticker] of [
    ['icon.png', false],
    ['wave.png', true],
  ] as const) {
    const { attachment } = await new FileClient(node.url, first).upload(
      old,
      name,
      await ben.page.screenshot({ clip: { x: 0, y: 0, width: 64, height: 64 } }),
    );
    await api.ask('POST', `/v1/rooms/${old}/messages`, first, { text: '', attachments: [{ ...attachment, sticker }] });
  }
  for (let index = 0; index < 200; index++) await api.post(first, old, `Later ${index}`);
  const later = await Tab.signedIn(browser, node.url, first);
  await later.page.goto(`${node.url}/r/${old}/205?panel=files`);
  const items = later.page.getByRole('complementary', { name: 'Files' }).getByRole('listitem');
  await eventually(() => items.allInnerTexts()).toEqual([expect.stringContaining('icon.png')]);
  await later.close();
});

test('a category tab of the emoji picker scrolls to its emoji', async () => {
  await button(ann, 'Emoji').click();
  await ann.page.getByRole('tab', { name: 'Flags' }).click();
  await ann.page.getByRole('tab', { name: 'Flags', selected: true }).waitFor();
});

test('the gallery hides the photos of a blocked user', async () => {
  needs('ffmpeg', 'vips'); // For the photos of earlier tests.
  await ben.page.goto(`${node.url}/r/${room}?panel=files`);
  await ben.page.getByRole('tab', { name: 'Media' }).click();
  const photo = ben.page.getByRole('tabpanel').getByRole('button', { name: 'Open long.jpg' });
  await photo.waitFor();
  await new Api(node.url).ask('PUT', `/v1/me/blocks/${first.id}`, second);
  await photo.waitFor({ state: 'detached' });
});
