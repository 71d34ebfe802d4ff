// Large calls and live streams through a real LiveKit server.

import { randomUUID } from 'node:crypto';
import type { CallTicket, MediaAccess } from '@hubbub/sdk';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually, type Tab } from '../src/browser';
import { callTab, enterCall, expectMedia, expectNoIceServers, MEDIA_MS, openCallBrowser, stage, tile } from '../src/calls';
import { button, confirm, field, sees } from '../src/controls';
import { picture } from '../src/look';
import { HubbubNode } from '../src/node';
import { startLiveKit, type LiveKit } from './livekit';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 1_800_000 });

/** Twenty streams must fit on two cores. */
const LOW_CPU = ['--use-fake-device-for-media-stream=fps=2', '--audio-buffer-size=4096', '--fake-vsync-rate=10'];

let livekit: LiveKit, node: HubbubNode, browser: Browser, api: Api, ann: Person, presenter: Tab, viewers: Tab[], channel: string;
const [people, tabs]: [Person[], Tab[]] = [[], []];

beforeAll(async () => {
  livekit = await startLiveKit();
  [node, browser] = await Promise.all([HubbubNode.start([], { ...livekit.env, HUBBUB_CALLS_RING_S: '300' }), openCallBrowser(LOW_CPU)]);
  api = new Api(node.url);
  for (const name of ['Ann', 'Ben', 'Cleo', 'Dev', 'Eve']) people.push(await api.person(name));
  ann = people[0]!;
  const workspace = await api.room(ann, 'workspace', { name: 'Acme' }, people.slice(1));
  channel = await api.room(ann, 'channel', { name: 'town-hall', workspace }, people.slice(1));
  const viewport = { width: 780, height: 440 };
  tabs.push(...(await Promise.all(people.map((person) => callTab(browser, node.url, person, channel, { viewport })))));
  [presenter, viewers] = [tabs[0]!, tabs.slice(1, 4)];
});
afterAll(async () => {
  await browser?.close();
  await node?.stop();
  await livekit?.stop();
});

const allReceive = (receivers: Tab[], streams: number) => Promise.all(receivers.map((tab) => expectMedia(tab, streams)));
const allLeave = () => Promise.all(tabs.map((tab) => stage(tab).waitFor({ state: 'detached' })));

/** Runs in a page: a WHIP client (RFC 9725) that knows nothing of Hubbub. */
async function publishByWhip({ url, token }: MediaAccess) {
  const connection = new RTCPeerConnection({ bundlePolicy: 'max-bundle' });
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true, video: true });
  for (const track of stream.getTracks()) connection.addTransceiver(track, { direction: 'sendonly', streams: [stream] });
  await connection.setLocalDescription();
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/sdp' };
  const response = await fetch(url, { method: 'POST', headers, body: connection.localDescription!.sdp });
  if (response.ok) await connection.setRemoteDescription({ type: 'answer', sdp: await response.text() });
  return response.status;
}

test('three viewers watch a stream and chat, and it resumes after LiveKit restarts', async () => {
  await enterCall(presenter, 'Start live stream');
  for (const tab of viewers) await button(tab, 'Watch').click();
  await allReceive(viewers, 1);
  await sees(presenter, 'Viewers: 3');
  await viewers[0]!.say('Loud and clear');
  await presenter.message('Loud and clear').waitFor();
  expect(await viewers[0]!.page.evaluate(() => window.captured.length)).toBe(0);
  await expectNoIceServers(viewers[0]!);

  await livekit.stop();
  await sees(presenter, 'The media server cannot be reached');
  await button(tabs[4]!, 'Watch').click();
  await sees(tabs[4]!, 'The media server cannot be reached');
  await confirm(tabs[4]!, 'Close');
  await livekit.run();
  await allReceive(viewers, 1);
});

test('roles decide who publishes; a WHIP encoder carries the stream alone, until its owner loses the role', async () => {
  const [path, eve, encoder] = [`/v1/rooms/${channel}/call`, people[4]!, tabs[4]!.page];
  await expect(api.ask('POST', `${path}/whip`, eve)).rejects.toThrow(': 403');
  const ticket = await api.ask<CallTicket>('POST', path, eve, { peer: randomUUID(), watch: true });
  expect(JSON.parse(Buffer.from(ticket.livekit!.token.split('.')[1]!, 'base64url').toString()).video.canPublish).toBe(false);

  const setRole = (role: string) => api.ask('PUT', `/v1/rooms/${channel}/members/${eve.id}`, ann, { role });
  await setRole('moderator');
  expect(await encoder.evaluate(publishByWhip, await api.ask<MediaAccess>('POST', `${path}/whip`, eve))).toBe(201);
  await allReceive(viewers, 2);
  await setRole('member');
  await tile(viewers[0]!, 'Eve (stream)').waitFor({ state: 'detached' });
  await eventually(() => encoder.evaluate(() => window.connections.at(-1)!.connectionState), MEDIA_MS).not.toBe('connected');

  await button(presenter, 'Call settings').click();
  await confirm(presenter, 'Use streaming software');
  const access = { url: await field(presenter, 'WHIP server').inputValue(), token: await field(presenter, 'Bearer token').inputValue() };
  await picture(presenter, 'stream-whip');
  await confirm(presenter, 'Close');
  expect(await encoder.evaluate(publishByWhip, access)).toBe(201);
  await tile(presenter, 'Ann (stream)').locator('video').waitFor();
  await button(presenter, 'Hang up').click();
  await tile(viewers[0]!, 'Ann').waitFor({ state: 'detached' });
  await allReceive(viewers, 1);
  await api.ask('DELETE', path, ann);
  await allLeave();
  await sees(presenter, /Live stream ended · \d+:\d\d/);
  await encoder.reload();
});

test('a call of five outlives the chat node and drops a removed member', async () => {
  const room = await api.room(ann, 'group', { name: 'Five' }, people.slice(1));
  await presenter.enter(room);
  await enterCall(presenter);
  for (const [index, tab] of tabs.slice(1).entries()) {
    await button(tab, 'Answer with video').click();
    await expectMedia(presenter, index + 1);
  }
  await allReceive(tabs, 4);
  await picture(presenter, 'call-five');

  await node.kill();
  await allReceive(tabs, 4);
  await node.run();
  await api.ask('DELETE', `/v1/rooms/${room}/members/${people[4]!.id}`, ann);
  await tile(presenter, 'Eve').waitFor({ state: 'detached' });
  for (const name of ['Mute', 'Turn camera off', 'Share screen']) await button(viewers[0]!, name).click();
  await tile(presenter, 'Ben').getByRole('img', { name: 'Muted' }).waitFor();
  await tile(presenter, 'Ben (screen)').locator('video').waitFor();
  await button(viewers[0]!, 'Unmute').click();
  await expectMedia(presenter, 3);

  for (const tab of viewers) await button(tab, 'Hang up').click();
  await api.ask('PUT', `/v1/rooms/${room}/encryption`, ann);
  await stage(presenter).getByText('Not end-to-end encrypted').waitFor();
  await button(presenter, 'Call settings').click();
  await confirm(presenter, 'End for everyone');
  await allLeave();
});

test('a mesh of four moves to LiveKit for the fifth participant', async () => {
  const room = await api.room(ann, 'group', { name: 'Team' }, people.slice(1, 4));
  await presenter.enter(room);
  await enterCall(presenter);
  for (const tab of viewers) await button(tab, 'Answer with video').click();
  await allReceive(tabs.slice(0, 4), 3);

  await api.ask('PUT', `/v1/rooms/${room}/members/${people[4]!.id}`, ann, {});
  await tabs[4]!.enter(room);
  await enterCall(tabs[4]!, 'Join call');
  await expectMedia(tabs[4]!, 4);
});
