// Measures the memory that a large upload and hostile images add, and download speed against nginx. Needs Linux, curl and nginx.
// MEGABYTES sets the file size.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import type { FileInfo } from '@hubbub/sdk';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually } from '../src/browser';
import { FileClient } from '../src/files';
import { gif, phonePhoto, png } from '../src/media';
import { freePort, HubbubNode } from '../src/node';

const BYTES = Number(process.env.MEGABYTES ?? 2000) * 1e6;

const curl = (...options: string[]) => execFileSync('curl', ['-sSf', '--noproxy', '*', ...options], { encoding: 'utf8' });

async function measure<T>(node: HubbubNode, label: string, run: () => T | Promise<T>) {
  const peak = () => Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))![1]) * 1024;
  // Resets the peak to the current resident size.
  writeFileSync(`/proc/${node.pid}/clear_refs`, '5');
  const [before, started] = [peak(), Date.now()];
  const result = await run();
  console.log(`${label}: ${Date.now() - started} ms, peak memory +${((peak() - before) / 1e6).toFixed(1)} MB`);
  return result;
}

async function startNginx(node: HubbubNode) {
  const port = await freePort();
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path nginx-temp;`).join(' ');
  const config = `daemon off; user ${userInfo().username}; pid nginx.pid; events {}
    http { access_log off; sendfile on; ${temporary} server { listen 127.0.0.1:${port}; root ${node.directory}; } }`;
  const nginx = spawn('nginx', ['-p', node.directory, '-e', 'stderr', '-c', node.file('nginx.conf', config)], { stdio: 'inherit' });
  onTestFinished(async () => {
    if (nginx.kill()) await once(nginx, 'exit');
  });
  await eventually(async () => (await fetch(`http://127.0.0.1:${port}/nginx.pid`)).ok).toBe(true);
  return `http://127.0.0.1:${port}`;
}

test('upload memory and download speed', async () => {
  const node = await HubbubNode.start();
  onTestFinished(() => node.stop());
  const user = await new Api(node.url).person('Ann');
  const [ann, room] = [new FileClient(node.url, user), await new Api(node.url).room(user, 'group', {}, [])];
  const path = node.file('large.bin', '');
  truncateSync(path, BYTES);
  await ann.upload(room, 'warm-up.png', png(8, 8));
  // The allocator needs a moment to return the memory of the password hash, which would hide the upload's.
  await new Promise((resolve) => setTimeout(resolve, 3000));
  const upload = [
    '-X',
    'POST',
    '-T',
    path,
    '-H',
    `Authorization: Bearer ${user.access}`,
    `${node.url}/v1/rooms/${room}/files?name=large.bin`,
  ];
  const file = JSON.parse(await measure(node, `upload of ${BYTES / 1e6} MB`, () => curl(...upload))) as FileInfo;
  expect(file.attachment.size).toBe(BYTES);

  const urls = [node.url + file.url, `${await startNginx(node)}/large.bin`];
  for (let round = 0; round < 5; round++) {
    const [ours, theirs] = urls.map((url) => Math.round(Number(curl('-o', '/dev/null', '-w', '%{speed_download}', url)) / 1e6));
    console.log(`download: ${ours} MB/s, nginx ${theirs} MB/s, ratio ${(ours! / theirs!).toFixed(2)}`);
  }
  const images = {
    '50,000 × 50,000 PNG': png(50_000, 50_000),
    'GIF of 100,000 frames': gif(100_000),
    '12-megapixel photo': phonePhoto('4032x3024'),
  };
  for (const [label, image] of Object.entries(images))
    await measure(node, label, () => ann.status('POST', `/v1/rooms/${room}/files?name=image`, image));
}, 600_000);
