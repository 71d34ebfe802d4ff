// Measures answer to first frame, and recovery after the callee's IP address changes.
// Run it under `unshare -rn`: it gives the callee's browser a second network namespace.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import type { Tab } from '../src/browser';
import { CALL_FLAGS, callTab, enterCall, expectMedia, openCallBrowser } from '../src/calls';
import { button } from '../src/controls';
import { HubbubNode } from '../src/node';

const RUNS = 3;
const SERVER = '10.9.0.1';
const sh = (script: string) => execFileSync('sh', ['-ec', script]);
const offerAddress = (tab: Tab, address: string) => tab.page.evaluate((to) => (window.candidateAddress = to), address);

/** Resolves to the time at which the page next shows a frame of Ann's video. */
const nextFrame = (tab: Tab) =>
  tab.page.evaluate(async () => {
    const find = () => document.querySelector<HTMLVideoElement>('figure[aria-label="Ann"] video');
    while (!find()) await new Promise(requestAnimationFrame);
    await new Promise((resolve) => find()!.requestVideoFrameCallback(resolve));
    return Date.now();
  });

test('answer and rejoin times', { timeout: 400_000 }, async () => {
  expect(networkInterfaces(), 'run this under `unshare -rn`').toEqual({});
  const namespace = spawn('unshare', ['-n', 'sh', '-c', 'echo; exec cat']);
  onTestFinished(() => void namespace.kill());
  await once(namespace.stdout, 'data');
  const inside = `nsenter -t ${namespace.pid} -n`;
  sh(`ip link set lo up; ip link add name eth0 type veth peer name eth1 netns ${namespace.pid}`);
  sh(`ip addr add ${SERVER}/24 dev eth0; ip link set eth0 up; ${inside} ip link set eth1 up`);
  const moveTo = (address: string) => sh(`${inside} sh -ec 'ip addr flush dev eth1; ip addr add ${address}/24 dev eth1'`);
  moveTo('10.9.0.2');

  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  await node.end();
  node.env.HUBBUB_LISTEN_HTTP = `0.0.0.0:${new URL(node.url).port}`;
  await node.run();
  const executablePath = node.file('chromium', `#!/bin/sh\nexec ${inside} ${process.env.CHROMIUM ?? 'chromium-headless-shell'} "$@"\n`);
  chmodSync(executablePath, 0o755);
  const args = [...CALL_FLAGS, '--disable-gpu', '--disable-software-rasterizer', `--host-resolver-rules=MAP localhost ${SERVER}`];
  const [near, far] = await Promise.all([openCallBrowser(), chromium.launch({ executablePath, args })]);
  for (const browser of [near, far]) onTestFinished(() => browser.close());

  const api = new Api(node.url);
  const [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
  const room = await api.room(ann, 'direct', {}, [ben]);
  const [a, b] = await Promise.all([
    callTab(near, node.url, ann, room),
    callTab(far, node.url.replace('127.0.0.1', 'localhost'), ben, room),
  ]);
  await Promise.all([offerAddress(a, SERVER), offerAddress(b, '10.9.0.2')]);
  for (let run = 0; run < RUNS; run++) {
    await enterCall(a);
    const answeredAt = await button(b, 'Answer with video').evaluate((element: HTMLElement) => {
      const now = Date.now();
      element.click();
      return now;
    });
    const answerMs = (await nextFrame(b)) - answeredAt;
    await expectMedia(b, 1);
    // A connection is not restarted in its first ten seconds.
    await sleep(10_000);

    await offerAddress(b, `10.9.0.${run + 3}`);
    const movedAt = Date.now();
    moveTo(`10.9.0.${run + 3}`);
    // Buffered frames must not count as recovery.
    await sleep(700);
    console.log(`answer to first frame ${answerMs} ms, network change to next frame ${(await nextFrame(b)) - movedAt} ms`);
    await button(b, 'Hang up').click();
  }
});
