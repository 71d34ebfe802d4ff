// Keystroke latency with many editors, and the time to open a document with a long history.
// Run: npx vitest run bench/documents.test.ts

import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, DocumentInfo } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually, openBrowser, Tab } from '../src/browser';
import { documentsAs, edit, online, seeded } from '../src/documents';
import { HubbubNode } from '../src/node';

const EDITORS = Number(process.env.EDITORS ?? 50);
const KEYS_PER_SECOND = Number(process.env.KEYS_PER_SECOND ?? 2);
const KEYS = 8 * KEYS_PER_SECOND;
const EDITS = 100_000;
const random = seeded(1);
let node: HubbubNode, api: Api;

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
});
afterAll(() => node.stop());

/** Receives every signal but keeps no Y.Doc, so that one process can stand in for many browsers. */
async function type(client: Client, { room, id }: DocumentInfo, session: number, typedAt: number[]) {
  const send = (op: object) => client.rpc(room, 'documents', { document: id, session, op });
  await send({ sync: { state_vector: 'AA==' } });
  const start = performance.now() + 1000 + random(1000);
  for (let clock = 0; clock < KEYS; clock++) {
    await sleep(Math.max(0, start + (clock * 1000) / KEYS_PER_SECOND - performance.now()));
    const key = Buffer.from(String.fromCharCode(0x4e00 + typedAt.push(performance.now()) - 1));
    const origin = clock === 0 ? [4, 1, 4, ...Buffer.from('text')] : [0x84, session, clock - 1];
    await send({ edit: { update: Buffer.from([1, 1, session, clock, ...origin, 3, ...key, 0]).toString('base64') } });
  }
}

test('keystroke latency', { timeout: 180_000 }, async () => {
  const users = [];
  for (let count = 0; count <= EDITORS; count++) users.push(await api.person('Editor'));
  const room = await api.room(users[0]!, 'group', { name: 'Bench' }, users.slice(1));
  const info = await documentsAs(node.url, users[0]!).create(room);
  const clients = await Promise.all(users.map((user) => online(node.url, user)));
  const [typedAt, latencies]: [number[], number[]] = [[], []];
  // The newest user is signalled last.
  (await edit(clients.pop()!, info)).text.observe(({ delta }) => {
    for (const { insert } of delta)
      for (const key of (insert ?? '') as string) latencies.push(performance.now() - typedAt[key.charCodeAt(0) - 0x4e00]!);
  });
  await Promise.all(clients.map((client, index) => type(client, info, index + 1, typedAt)));
  await eventually(() => latencies.length).toBe(EDITORS * KEYS);
  latencies.sort((a, b) => a - b);
  const [p50, p99] = [0.5, 0.99].map((share) => latencies[Math.floor(share * latencies.length)]!.toFixed(0));
  console.log(`${EDITORS} editors, ${latencies.length} keystrokes: p50 ${p50} ms, p99 ${p99} ms`);
});

test('opening', { timeout: 180_000 }, async () => {
  const ann = await api.person('Ann');
  const room = await api.room(ann, 'group', { name: 'Bench' }, []);
  const info = await documentsAs(node.url, ann).create(room, { title: 'Long' });
  const shared = await edit(await online(node.url, ann), info);
  for (let done = 0, at = 0; done < EDITS; done += 1000) {
    shared.doc.transact(() => {
      for (let count = 0; count < 1000; count++) {
        if (random(20) === 0) at = random(shared.text.length + 1);
        if (at > 0 && random(10) === 0) shared.text.delete(--at, 1);
        else shared.text.insert(at++, random(80) === 0 ? '\n' : 'etaoin shrdlu'[random(13)]!);
      }
    });
    await shared.saved();
  }
  shared.close();
  await node.kill();
  await node.run();
  const client = await online(node.url, ann);
  let start = performance.now();
  const { text } = await edit(client, info);
  console.log(`${EDITS} edits, ${text.length} characters: SDK after a restart ${(performance.now() - start).toFixed(0)} ms`);
  expect(text.toJSON()).toBe(shared.text.toJSON());

  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const { page } = await Tab.signedIn(browser, node.url, ann);
  for (const visit of ['first', 'second']) {
    await page.getByRole('button', { name: 'Documents' }).click();
    await page.getByRole('link', { name: 'Long' }).waitFor();
    start = performance.now();
    await page.getByRole('link', { name: 'Long' }).dispatchEvent('click');
    await page.waitForFunction(() => document.querySelector('.cm-line'));
    console.log(`browser, ${visit} visit: ${(performance.now() - start).toFixed(0)} ms`);
    await page.goBack();
  }
});
