// The ordinary case of features whose thorough tests need ffmpeg, OpenSSL or Python.
// @module-tag quick

import { readFileSync } from 'node:fs';
import type { CustomEmoji, LinkPreviewResult, Pictures } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { FileClient } from '../src/files';
import { serve } from '../src/identity/http';
import { HubbubNode } from '../src/node';
import { exportData } from '../src/privacy';

let node: HubbubNode, api: Api, ann: Person;

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_PREVIEWS_ALLOW: '127.0.0.1' });
  api = new Api(node.url);
  ann = await api.person('Ann');
});
afterAll(() => node?.stop());

test('a link gets a preview', async () => {
  const site = await serve((_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end('<title>Page</title>'));
  onTestFinished(site.close);
  const { preview } = await api.ask<LinkPreviewResult>('POST', '/v1/link-previews', ann, { url: site.url });
  expect(preview?.title).toBe('Page');
});

test('an image becomes a profile picture, an attachment and an emoji', async () => {
  const files = new FileClient(node.url, ann);
  await files.status('PUT', '/v1/me/picture', readFileSync(new URL('../../../docs/pictures/client.png', import.meta.url)));
  const { users } = await files.json<Pictures>('GET', `/v1/pictures?users=${ann.id}`);
  const picture = await files.download(users[0]!.url);
  const { attachment } = await files.upload(await api.room(ann, 'group', {}, []), 'copy', picture);
  expect(attachment).toMatchObject({ width: 256, height: 256 });
  const workspace = await api.room(ann, 'workspace', { name: 'Fun' }, []);
  expect(await files.json<CustomEmoji>('POST', `/v1/workspaces/${workspace}/emoji?name=ann`, picture)).toMatchObject({ name: 'ann' });
});

test("a user's data export is a ZIP archive with their profile and messages", async () => {
  await api.post(ann, await api.room(ann, 'group', {}, []), 'hello');
  const archive = await (await fetch(await exportData(node.url, ann))).text();
  for (const part of [/^PK/, /profile\.json/, /messages\.json/]) expect(archive).toMatch(part);
});
