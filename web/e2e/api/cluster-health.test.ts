// A cluster says which features are off and which services fail, and refuses work that needs them.

import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { eventually } from '../src/browser';
import { Group } from '../src/group';
import { freePort, HubbubNode } from '../src/node';
import { Receiver } from '../src/receiver';

function exportWithFile(directory: string) {
  const post = { team: 't', channel: 'c', user: 'lin', message: 'see this', create_at: 1.6e12, attachments: [{ path: 'a.txt' }] };
  const entries = { version: 1, team: { name: 't', type: 'O' }, channel: { team: 't', name: 'c', type: 'O' }, post };
  const lines = Object.entries(entries).map(([type, value]) => JSON.stringify({ type, [type]: value }));
  mkdirSync(join(directory, 'data'), { recursive: true });
  writeFileSync(join(directory, 'import.jsonl'), lines.join('\n'));
  writeFileSync(join(directory, 'data/a.txt'), 'text');
  return directory;
}

test('without file storage and OpenSearch, every node names what is off', { tags: 'cluster' }, async () => {
  const group = await Group.start(2);
  onTestFinished(() => group.stop());
  const api = new Api(group.urls[0]!);
  const [admin, ann] = [await api.person('Root'), await api.person('Ann')];
  const health = { ready: true, problems: [], limitations: [expect.stringMatching(/^files: /), expect.stringMatching(/^search: /)] };
  await eventually(() => api.ask('GET', '/v1/admin/cluster', admin)).toMatchObject({
    nodes: [{ health }, { health }],
    backlogs: expect.arrayContaining([expect.objectContaining({ kind: 'job', name: 'exports', failing: 0 })]),
  });
  await expect(api.ask('GET', '/v1/admin/cluster', ann)).rejects.toThrow('403');
  expect(group.status(1)).toMatch(/note: files: .*\nnote: search: /);

  await expect(api.ask('POST', '/v1/me/export', ann)).rejects.toThrow('no file storage');
  const words = ['import', exportWithFile(join(group.directory, 'export')), '--json'];
  expect(() => group.command(0, words)).toThrow('nothing was imported');
  expect(JSON.parse(group.command(0, [...words, '--skip-bad']))).toMatchObject({ messages: 1, existing: 0, files: 0 });
});

test('canary messages reach no webhook, and slots that wait for their move count as moving', { tags: 'cluster' }, async () => {
  const group = await Group.start(2, { HUBBUB_OUTBOUND_ALLOW: '127.0.0.1', HUBBUB_CANARY_EVERY_MS: '1000' });
  const [api, receiver] = [new Api(group.urls[0]!), await Receiver.start()];
  onTestFinished(() => group.stop().finally(() => receiver.stop()));
  const admin = await api.person('Root');
  receiver.secret = (await api.ask<{ secret: string }>('POST', '/v1/webhooks', admin, { url: receiver.url })).secret;
  const stored = () => (JSON.parse(group.command(0, ['room', 'list', '--json'])) as { rooms: { at: number }[] }).rooms.map(({ at }) => at);
  await eventually(() => Math.max(...stored())).toBeGreaterThan(Date.now());
  const room = await api.room(admin, 'group', {}, []);
  await eventually(() => receiver.seqs(room)).toContain(1);
  expect(receiver.attempts.filter(({ data }) => data.room !== room)).toEqual([]);

  group.command(0, ['cluster', 'rebalance', '--max-moves', '0']);
  group.command(0, ['cluster', 'drain', '1']);
  await eventually(async () => (await api.ask<{ moving: number[] }>('GET', '/v1/admin/cluster', admin)).moving.length).toBeGreaterThan(100);
});

test('refused credentials and a dead mail server show in health, without a secret', async () => {
  const [port, closed, secret] = [await freePort(), await freePort(), 'canary-q7x'];
  const service = createServer((_, response) => response.writeHead(403).end()).listen(port, '127.0.0.1');
  await once(service, 'listening');
  const node = await HubbubNode.start([], {
    HUBBUB_FILES_S3_BUCKET: 'files',
    HUBBUB_FILES_S3_ENDPOINT: `http://127.0.0.1:${port}`,
    HUBBUB_FILES_S3_ACCESS_KEY: 'key',
    HUBBUB_FILES_S3_SECRET: secret,
    HUBBUB_SEARCH_OPENSEARCH_URL: `http://127.0.0.1:${port}`,
    HUBBUB_SEARCH_OPENSEARCH_USERNAME: 'hubbub',
    HUBBUB_SEARCH_OPENSEARCH_PASSWORD: secret,
    HUBBUB_MAIL_SMTP_URL: `smtp://127.0.0.1:${closed}`,
    HUBBUB_MAIL_FROM: 'chat@example.org',
    HUBBUB_NODE_PUBLIC_URL: 'https://chat.example.org',
  });
  onTestFinished(() => node.stop().finally(() => service.close()));
  const probe = async (route: string) => (await fetch(node.admin + route)).text();
  await eventually(() => probe('/readyz')).toMatch(/"ok":true.*"files: .*403.*"search: .*403.*"mail: /);
  expect(await probe('/readyz')).not.toContain(secret);
  expect((await probe('/metrics')).match(/^hubbub_health_failing.* 1$/gm)).toHaveLength(3);
});
