// Previews whose conversion fails at first, and audio without a container.

import { chmodSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { logOf } from '../src/diagnostics';
import { FileClient } from '../src/files';
import { generate, video } from '../src/media';
import { HubbubNode } from '../src/node';
import { connect } from '../src/privacy';
import { needs } from '../src/tools';

const WAIT_MS = 100_000;

let node: HubbubNode, ann: FileClient, ben: Person, room: string;

const tiff = (): Buffer => generate('tif', 'testsrc2=size=128x64 -frames:v 1 -pix_fmt rgb24');

/** Runs the commands in the file `NAME.fault` first, if it exists. */
function wrapped(name: string): string {
  const path = node.file(name, `#!/bin/sh\n[ -e "$0.fault" ] && . "$0.fault"\nexec ${name} "$@"\n`);
  chmodSync(path, 0o755);
  return path;
}

async function failures(queue: string): Promise<number> {
  const metrics = await (await fetch(`${node.admin}/metrics`)).text();
  return Number(new RegExp(`hubbub_jobs_failures_total\\{queue="${queue}"\\} (\\d+)`).exec(metrics)?.[1]);
}

beforeAll(async () => {
  node = await HubbubNode.create();
  Object.assign(node.env, { HUBBUB_FILES_VIPS: wrapped('vips'), HUBBUB_FILES_FFMPEG: wrapped('ffmpeg') });
  await node.run();
  const api = new Api(node.url);
  const user = await api.person('Ann');
  ben = await api.person('Ben');
  ann = new FileClient(node.url, user);
  room = await api.room(user, 'group', {}, [ben]);
});
afterAll(() => node?.stop());

test('a photo has its preview at once, or after a restart and a retry, and members are told', async () => {
  needs('vips');
  const converted = { attachment: { content_type: 'image/tiff', width: 128, height: 64 }, preview_url: expect.any(String) };
  expect(await ann.upload(room, 'idle.tif', tiff())).toMatchObject(converted);

  const fault = node.file('vips.fault', 'kill -KILL $$');
  const [file, removed] = [await ann.upload(room, 'busy.tif', tiff()), await ann.upload(room, 'removed.tif', tiff())];
  expect([file.preview_url, file.attachment.content_type]).toEqual([undefined, 'application/octet-stream']);
  await ann.post(room, file);
  await node.kill();
  await node.run();
  await eventually(() => failures('photos'), WAIT_MS).toBeGreaterThan(0);
  expect(await ann.status('DELETE', `/v1/uploads/${removed.attachment.id}`)).toBe(204);

  const client = await connect(node.url, ben);
  onTestFinished(() => client.connection.stop());
  const signals: string[] = [];
  client.on('said', (frame) => 'signal' in frame && signals.push(frame.signal.data));
  rmSync(fault);
  await eventually(() => signals, WAIT_MS).toContain(file.attachment.id);
  expect(await ann.info(file.attachment.id)).toMatchObject(converted);
  expect(existsSync(join(node.dataDir, 'files', removed.attachment.id))).toBe(false);
});

test('a video that ffmpeg always rejects is given up without failing the queue, and one rejection is retried', async () => {
  const fault = node.file('ffmpeg.fault', 'case "$*" in *libx264*) echo >> "$0.runs"; exit 1;; esac');
  const runs = node.file('ffmpeg.runs', '');
  await ann.upload(room, 'damaged.mov', video());
  await eventually(() => logOf(node), WAIT_MS).toContain('cannot convert a video');
  expect([readFileSync(runs).length, await failures('videos')]).toEqual([3, 0]);

  const { id } = (await ann.upload(room, 'busy.mov', video())).attachment;
  await eventually(() => readFileSync(runs).length, WAIT_MS).toBeGreaterThan(3);
  rmSync(fault);
  await eventually(async () => (await ann.info(id)).web_url, WAIT_MS).toBeDefined();
});

test.each([
  ['aac', '-f adts', 'audio/aac'],
  ['aac', '-f adts -write_id3v2 1 -metadata title=Memo', 'audio/aac'],
  ['mp3', '-metadata title=Memo', 'audio/mpeg'],
])('%s with %s is %s', async (extension, options, type) => {
  const file = await ann.upload(room, 'memo', generate(extension, `sine -t 0.2 ${options}`));
  expect(file.attachment.content_type).toBe(type);
});
