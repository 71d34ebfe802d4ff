// Browsers with fake capture devices, and what their WebRTC connections have received.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser, BrowserContextOptions, Locator } from 'playwright-core';
import { expect } from 'vitest';
import type { Person } from './api';
import { eventually, openBrowser, Tab } from './browser';
import { button, confirm } from './controls';
import { siren } from './media';

declare global {
  interface Window {
    connections: RTCPeerConnection[];
    captured: MediaStreamTrack[];
    /** The only address that the page offers as an ICE candidate. */
    candidateAddress: string;
    /** The name of the error with which opening the camera fails. */
    cameraError?: string;
  }
}

export const MEDIA_MS = 40_000;
export const PHONE = { viewport: { width: 360, height: 720 }, hasTouch: true, isMobile: true };
export const CALL_FLAGS = [
  '--use-fake-device-for-media-stream=fps=5',
  '--use-fake-ui-for-media-stream',
  '--allow-loopback-in-peer-connection',
  '--disable-features=WebRtcHideLocalIpsWithMdns',
];

/** The microphone plays a siren, because Chromium's own beep is too short to count as speech. */
export async function openCallBrowser(flags: string[] = []): Promise<Browser> {
  const directory = mkdtempSync(join(tmpdir(), 'hubbub-call-'));
  const sound = join(directory, 'siren.wav');
  writeFileSync(sound, siren());
  const browser = await openBrowser([...CALL_FLAGS, `--use-file-for-fake-audio-capture=${sound}`, ...flags]);
  return browser.on('disconnected', () => rmSync(directory, { recursive: true, force: true }));
}

/** Runs in the page. It keeps ICE on loopback, and makes capture cheap: small frames and no audio processing. */
function instrument(): void {
  Object.assign(window, { connections: [], captured: [], candidateAddress: '127.0.0.1' });
  window.RTCPeerConnection = new Proxy(RTCPeerConnection, {
    construct(Original, [configuration]: [RTCConfiguration]) {
      const connection = new Original(configuration);
      window.connections.push(connection);
      connection.addEventListener('icecandidate', (event) => {
        if (event.candidate && event.candidate.address !== window.candidateAddress) event.stopImmediatePropagation();
      });
      return connection;
    },
  });
  const devices = navigator.mediaDevices;
  if (!devices) return;
  const [getUserMedia, getDisplayMedia] = [devices.getUserMedia.bind(devices), devices.getDisplayMedia.bind(devices)];
  const small = { width: 160, height: 90, frameRate: 5 };
  devices.getDisplayMedia = () => getDisplayMedia({ video: small });
  devices.getUserMedia = async ({ audio, video } = {}) => {
    if (video && window.cameraError) throw new DOMException('', window.cameraError);
    const stream = await getUserMedia({
      audio: audio && { ...(audio as object), echoCancellation: false, noiseSuppression: false, autoGainControl: false },
      video: video && { ...(video as object), ...small },
    });
    window.captured.push(...stream.getTracks());
    return stream;
  };
}

export async function callTab(
  browser: Browser,
  url: string,
  person: Person,
  room?: string,
  options: BrowserContextOptions = {},
): Promise<Tab> {
  const tab = await Tab.open(browser, url, {
    viewport: { width: 800, height: 600 },
    reducedMotion: 'reduce',
    serviceWorkers: 'block',
    permissions: url.includes('.test') ? [] : ['camera', 'microphone'],
    ...options,
  });
  tab.context.setDefaultTimeout(MEDIA_MS);
  await tab.context.addInitScript(instrument);
  await tab.signIn(person);
  if (room) await tab.enter(room);
  return tab;
}

export const stage = (tab: Tab): Locator => tab.page.getByRole('region', { name: 'Call', exact: true });
export const tile = (tab: Tab, name: string): Locator => tab.page.getByRole('figure', { name, exact: true });

/** Goes through the device check. */
export async function enterCall(tab: Tab, action: 'Start call' | 'Join call' | 'Start live stream' = 'Start call'): Promise<void> {
  await button(tab, action === 'Join call' ? action : 'Call').click();
  await tab.page.locator('dialog video').waitFor();
  await confirm(tab, action);
}

interface Stat {
  id: string;
  type: string;
  framesDecoded?: number;
  totalAudioEnergy?: number;
  candidateType?: string;
}

/** The statistics of one type, from all open connections. */
export const stats = (tab: Tab, type: RTCStatsType): Promise<Stat[]> =>
  tab.page.evaluate(async (wanted) => {
    const found: Stat[] = [];
    for (const connection of window.connections.filter(({ signalingState }) => signalingState !== 'closed')) {
      (await connection.getStats()).forEach((stat: Stat) => stat.type === wanted && found.push(stat));
    }
    return found;
  }, type);

/** Waits until this many streams have decoded new frames, and this many have played new sound. */
export async function expectMedia(tab: Tab, video: number, audio: number = video): Promise<void> {
  const before = new Map((await stats(tab, 'inbound-rtp')).map((stat) => [stat.id, stat]));
  await eventually(async () => {
    // Collecting statistics is expensive, and competes with the media for CPU.
    await sleep(500);
    const now = await stats(tab, 'inbound-rtp');
    const grown = (key: 'framesDecoded' | 'totalAudioEnergy', by: number): number =>
      now.filter((stat) => (stat[key] ?? 0) > (before.get(stat.id)?.[key] ?? 0) + by).length;
    return { video: grown('framesDecoded', 1), audio: grown('totalAudioEnergy', 0.001) };
  }, MEDIA_MS)
    .toEqual({ video, audio })
    .catch(async (cause: unknown) => {
      const state = await tab.page.evaluate(() => [...window.connections.map((each) => each.connectionState), document.body.innerText]);
      throw new Error(`media is missing: ${JSON.stringify([tab.complaints.slice(-5), state])}`, { cause });
    });
}

export async function expectNoIceServers(tab: Tab): Promise<void> {
  expect(await tab.page.evaluate(() => window.connections.flatMap((connection) => connection.getConfiguration().iceServers))).toEqual([]);
}
