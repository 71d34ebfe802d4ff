// A large audience on three nodes, of which the room's owner is killed, while browsers show the live chat example.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf, ServerClient } from '@hubbub/sdk';
import { RoomViewer } from '@hubbub/sdk/viewer';
import { expect, onTestFinished, test, vi } from 'vitest';
import { range } from '../src/backend';
import { eventually, openBrowser } from '../src/browser';
import { LiveChatSite, MODERATOR_PASSWORD, type Widget } from '../src/live-chat';
import { picture } from '../src/look';
import { program } from '../src/program';

const LOAD = '--viewers 600 --rate 50 --seconds 90 --nodes 3 --kill-owner --no-pin --wait'.split(' ');
const ROWS_MAX = 150;

/** The harness's `--info` file. */
interface Run {
  state: 'ready' | 'running' | 'killed' | 'done';
  nodes: string[];
  owner: number;
  room: string;
  name: string;
  api_key: string;
}

function startHarness(site: LiveChatSite) {
  const info = join(site.directory, 'run.json');
  const args = ['audience', '--server', program(), ...LOAD, '--info', info, '--origin', site.url];
  const child = spawn(join(dirname(program()), 'hubbub-bench'), args, { cwd: site.directory, stdio: ['pipe', 'inherit', 'inherit'] });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill('SIGTERM');
    await exited;
  });
  const read = () => JSON.parse(readFileSync(info, 'utf8')) as Run;
  const reach = async (state: Run['state']): Promise<Run> => {
    await eventually(() => child.exitCode ?? read().state, 180_000).toBeOneOf([state, expect.any(Number)]);
    expect(child.exitCode).toBeNull();
    return read();
  };
  return { child, exited, read, reach };
}

const newest = async (widget: Widget): Promise<number> => (await widget.seqs()).at(-1) ?? 0;

/** The list turns over every three seconds, so this can take several attempts. */
async function pauseOnSameMessage(reader: Widget, moderator: Widget): Promise<{ paused: number[]; target: number }> {
  const pause = async (widget: Widget) => {
    await widget.button('Pause').click();
    await widget.button('Resume').waitFor();
    return widget.seqs();
  };
  for (;;) {
    const [paused, moderated] = await Promise.all([pause(reader), pause(moderator)]);
    const target = moderated.findLast((seq) => paused.includes(seq));
    if (target !== undefined) return { paused, target };
    await Promise.all([reader, moderator].map((widget) => widget.button('Resume').click()));
  }
}

test('every viewer gets every message through a node failure, and the example stays usable', { timeout: 600_000 }, async () => {
  const site = await LiveChatSite.install();
  onTestFinished(() => site.remove());
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const harness = startHarness(site);
  const run = await harness.reach('ready');

  // Each client chooses its node at random, so it may or may not start on the one that will be killed.
  const survivors = run.nodes.toSpliced(run.owner, 1);
  const nodes = [run.nodes[run.owner]!, ...survivors];
  await site.start(nodes, run.api_key, run.name);
  const reader = await site.visit(browser);
  const moderator = await site.visit(browser, 'Morgan', MODERATOR_PASSWORD);
  await moderator.button('Send').waitFor();
  const viewer = new RoomViewer({ url: nodes, room: run.room });
  const received: number[] = [];
  viewer.on('event', ({ seq }) => received.push(seq));
  const random = vi.spyOn(Math, 'random').mockReturnValue(0.999);
  viewer.start();
  random.mockRestore();
  onTestFinished(() => viewer.stop());
  await eventually(() => viewer.state).toBe('live');
  harness.child.stdin.write('\n');

  await harness.reach('killed');
  const server = new ServerClient({ base: survivors, apiKey: run.api_key, retries: 10 });
  const { head: atFailover } = await server.history(run.room);
  await eventually(() => newest(reader), 60_000).toBeGreaterThan(atFailover);

  // Both pages must respond to input while the harness is still publishing.
  const { paused, target } = await pauseOnSameMessage(reader, moderator);
  await moderator.act(moderator.row(target), 'Delete', 'Delete for everyone');
  await eventually(() => reader.seqs()).toEqual(paused.filter((seq) => seq !== target));
  await reader.button('Resume').click();
  await eventually(() => newest(reader)).toBeGreaterThan(paused.at(-1)!);
  await moderator.post('Still here');
  await eventually(() => viewer.messages.some(({ text }) => text === 'Still here')).toBe(true);
  expect(harness.read().state).toBe('killed');
  await picture(reader.tab, 'live-chat-audience');

  await harness.reach('done');
  const { head } = await server.history(run.room);
  await eventually(() => received.at(-1)).toBe(head);
  expect(received).toEqual(range(received[0]!, head));
  const latest = (await server.history(run.room, head - 200)).events.filter(messageOf).map(({ seq }) => seq);
  await eventually(() => reader.seqs()).toEqual(latest.slice(-ROWS_MAX));

  harness.child.stdin.end();
  expect(await harness.exited).toEqual([0, null]);
});
