// Uploads, downloads and media processing over REST, with their permissions and hostile input.
// @module-tag quick

import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import type { CustomEmoji, CustomEmojiList, Pictures, SharedFiles, StorageUsage } from '@hubbub/sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { creation, FileClient } from '../src/files';
import { gif, LOCATION, PDF, phonePhoto, png, video, webp } from '../src/media';
import { HubbubNode } from '../src/node';

let node: HubbubNode, api: Api, room: string, annUser: Person, benUser: Person;
let admin: FileClient, ann: FileClient, ben: FileClient, outsider: FileClient, anonymous: FileClient;

const directory = (id: string) => join(node.dataDir, 'files', id);
const TRAILER_BYTES = 12;
const parts = (id: string) => readdirSync(directory(id)).map((name) => readFileSync(join(directory(id), name)).subarray(0, -TRAILER_BYTES));
const listed = async (of: string, query = '') =>
  (await ann.json<SharedFiles>('GET', `/v1/rooms/${of}/files${query}`)).files.map(({ seq }) => seq);
const used = async (user: FileClient) => (await user.json<StorageUsage>('GET', '/v1/me/storage')).used_bytes;
const newRoom = () => api.room(annUser, 'group', {}, [benUser]);

beforeAll(async () => {
  node = await HubbubNode.start([], { HUBBUB_FILES_FILE_BYTES_MAX: '20000000', HUBBUB_FILES_USER_BYTES_MAX: '50000000' });
  api = new Api(node.url);
  const client = (user: Person | null) => new FileClient(node.url, user);
  admin = client(await api.person('Admin'));
  [annUser, benUser] = [await api.person('Ann'), await api.person('Ben')];
  [ann, ben, outsider, anonymous] = [client(annUser), client(benUser), client(await api.person('Eve')), client(null)];
  room = await newRoom();
});
afterAll(() => node?.stop());

test('a download supports ranges, revalidation and shared caches', async () => {
  const content = Buffer.concat([PDF, randomBytes(5_000_000)]);
  const { url } = await ann.upload(room, 'Übersicht "1".pdf', content);
  expect((await ben.download(url)).equals(content)).toBe(true);
  for (const [range, from, to] of [
    ['0-0', 0, 1],
    ['4000000-4500000', 4e6, 4.5e6 + 1],
    ['-5', -5, 9e6],
    ['4999999-', 4999999, 9e6],
    ['5-99999999', 5, 9e6],
  ] as const)
    expect((await ben.download(url, range)).equals(content.subarray(from, to)), range).toBe(true);
  const { headers } = await anonymous.request('HEAD', url);
  expect(Object.fromEntries(headers)).toMatchObject({
    'content-type': 'application/pdf',
    'content-length': String(content.length),
    'cache-control': expect.stringMatching(/^public, max-age=\d+, immutable/),
    'content-disposition': `inline; filename="_bersicht _1_.pdf"; filename*=UTF-8''%C3%9Cbersicht%20%221%22.pdf`,
  });
  const status = (conditions: Record<string, string>) => anonymous.status('GET', url, undefined, conditions);
  expect(await status({ 'if-none-match': headers.get('etag')! })).toBe(304);
  expect(await status({ range: 'bytes=0-1', 'if-range': headers.get('etag')! })).toBe(206);
  expect(await status({ range: 'bytes=0-1', 'if-range': '"other"' })).toBe(200);
  expect(await status({ range: 'bytes=9000000-' })).toBe(416);
  const empty = await ann.upload(room, 'empty', '');
  expect(await ben.download(empty.url)).toHaveLength(0);
  for (const forged of [
    url.replace('expires=', 'expires=1'),
    url.replace('original', 'preview'),
    url.replace(/[\w-]{36}/, empty.attachment.id),
    url.replace(/\?.*/, ''),
  ])
    expect(await ann.status('GET', forged)).toBe(403);
});

test('tus keeps what a broken request delivered, and accepts one of two racing chunks', async () => {
  expect((await anonymous.request('OPTIONS', '/v1/uploads')).headers.get('tus-max-size')).toBe('20000000');
  const content = randomBytes(6_000_000);
  const id = await ann.create(room, content.length);
  const path = `/v1/uploads/${id}`;
  const patch = (from: number, to: number, headers = {}) =>
    ann.status('PATCH', path, content.subarray(from, to), { 'upload-offset': String(from), ...headers });
  const offset = async () => Number((await ann.request('HEAD', path)).headers.get('upload-offset'));
  expect([await patch(0, 9, { 'tus-resumable': '0.2' }), await patch(0, 9, { 'content-type': 'text/plain' }), await patch(1, 9)]).toEqual([
    412, 415, 409,
  ]);
  expect(new Set(await Promise.all([patch(0, 10), patch(0, 10)]))).toEqual(new Set([204, 409]));
  expect(await patch(10, 20)).toBe(204);
  expect(parts(id)).toEqual([content.subarray(0, 20)]);
  await expect(ann.info(id)).rejects.toThrow('404');

  const headers = {
    authorization: `Bearer ${annUser.access}`,
    'tus-resumable': '1.0.0',
    'upload-offset': 20,
    'content-type': 'application/offset+octet-stream',
  };
  const broken = request(node.url + path, { method: 'PATCH', headers }).on('error', () => undefined);
  broken.write(content.subarray(20, 5_000_000));
  await eventually(offset).toBeGreaterThan(20);
  broken.destroy();
  await eventually(async () => patch(await offset(), content.length)).toBe(204);
  expect(await ann.status('PATCH', path, 'x', { 'upload-offset': String(content.length) })).toBe(413);
  expect((await ben.download((await ben.info(id)).url)).equals(content)).toBe(true);
});

test('tus accepts a trailing slash and an overridden method', async () => {
  const created = await ann.request('POST', '/v1/uploads/', undefined, creation(room, 4));
  const { pathname } = new URL(created.headers.get('location')!, created.url);
  const as = (method: string) => ({ 'x-http-method-override': method, 'upload-offset': '0' });
  expect(await ann.status('POST', pathname, 'ab', { ...as('PATCH'), 'content-type': 'application/offset+octet-stream' })).toBe(204);
  expect((await ann.request('POST', pathname, undefined, as('HEAD'))).headers.get('upload-offset')).toBe('2');
  const remove = (user: FileClient) => user.status('POST', pathname, undefined, as('DELETE'));
  expect([await remove(ben), await remove(ann)]).toEqual([404, 204]);
});

test('every route checks its caller, and administrators have no extra rights', async () => {
  const workspace = await api.room(annUser, 'workspace', { name: 'Team' }, [benUser]);
  const [upload, file, image] = [await ann.create(room, 9), (await ann.upload(room, 'a', 'a')).attachment.id, png(8, 8)];
  // Statuses for an outsider, a member and the owner.
  const routes: [Parameters<FileClient['request']>, number, number, number][] = [
    [['POST', `/v1/rooms/${room}/files?name=a`, 'a'], 404, 200, 200],
    [['GET', `/v1/rooms/${room}/files`], 404, 200, 200],
    [['GET', `/v1/files/${file}`], 404, 200, 200],
    [['POST', '/v1/uploads', undefined, creation(room, 1)], 404, 201, 201],
    [['HEAD', `/v1/uploads/${upload}`], 404, 404, 204],
    [['PATCH', `/v1/uploads/${upload}`, 'a', { 'upload-offset': '0' }], 404, 404, 204],
    [['DELETE', `/v1/uploads/${upload}`], 404, 404, 204],
    [['GET', '/v1/me/storage'], 200, 200, 200],
    [['GET', '/v1/pictures'], 200, 200, 200],
    [['PUT', '/v1/me/picture', image], 204, 204, 204],
    [['DELETE', '/v1/me/picture'], 204, 204, 204],
    [['PUT', `/v1/rooms/${room}/picture`, image], 404, 403, 204],
    [['DELETE', `/v1/rooms/${room}/picture`], 404, 403, 204],
    [['GET', `/v1/workspaces/${workspace}/emoji`], 404, 200, 200],
    [['POST', `/v1/workspaces/${workspace}/emoji?name=a`, image], 404, 403, 200],
    [['DELETE', `/v1/workspaces/${workspace}/emoji/${file}`], 404, 403, 204],
  ];
  for (const [call, ...expected] of routes) {
    const statuses = [];
    for (const user of [anonymous, admin, outsider, ben, ann]) statuses.push(await user.status(...call));
    expect(statuses, `${call[0]} ${call[1]}`).toEqual([401, expected[0], ...expected]);
  }
  expect([file, upload].map((id) => existsSync(directory(id)))).toEqual([true, false]);
});

test('a file lives as long as a message of its owner in its own room', async () => {
  const [own, other, before] = [await newRoom(), await newRoom(), await used(ann)];
  const file = await ann.upload(own, 'plan.txt', 'the plan');
  const { id } = file.attachment;
  const [first, second, borrowed, elsewhere] = [
    await ann.post(own, file),
    await ann.post(own, file),
    await ben.post(own, file),
    await ann.post(other, file),
  ];
  await eventually(() => listed(own)).toEqual([second, first]);
  expect([
    await listed(own, '?limit=1'),
    await listed(own, `?before=${second}`),
    await listed(other),
    await listed(own, '?before=0'),
  ]).toEqual([[second], [first], [], []]);
  await api.ask('DELETE', `/v1/rooms/${own}/members/${benUser.id}`, annUser);
  await expect(ben.info(id)).rejects.toThrow('404');
  for (const path of [`${other}/messages/${elsewhere}`, `${own}/messages/${borrowed}`, `${own}/messages/${first}`])
    await api.ask('DELETE', `/v1/rooms/${path}`, annUser);
  await eventually(() => listed(own)).toEqual([second]);
  expect(await ann.status('DELETE', `/v1/uploads/${id}`)).toBe(403);
  await api.ask('DELETE', `/v1/rooms/${own}/messages/${second}`, annUser);
  await eventually(() => used(ann)).toBe(before);
  expect([existsSync(directory(id)), await ann.status('GET', file.url)]).toEqual([false, 404]);
});

test('files go with messages that are deleted faster than the change feed reads them', { tags: 'extended' }, async () => {
  const before = await used(ann);
  const files = await Promise.all(Array.from({ length: 10 }, () => ann.upload(room, 'oops.txt', 'oops')));
  await Promise.all(files.map(async (file) => api.ask('DELETE', `/v1/rooms/${room}/messages/${await ann.post(room, file)}`, annUser)));
  await eventually(() => used(ann)).toBe(before);
});

test('size limits and quotas hold for concurrent uploads', async () => {
  await expect(ben.create(room, 20_000_001)).rejects.toThrow('the limit is 20000000');
  const first = await ben.create(room, 20_000_000);
  await ben.create(room, 11_000_000);
  await expect(ben.create(room, 20_000_000)).rejects.toThrow('quota_exceeded');
  await Promise.allSettled(Array.from({ length: 6 }, () => ben.create(room, 15_000_000)));
  expect(await used(ben)).toBeLessThanOrEqual(50_000_000);
  await ben.status('DELETE', `/v1/uploads/${first}`);
  await ben.create(room, 20_000_000);
});

test.each([
  ['jpeg', () => phonePhoto(), 1200, 1600, 720],
  ['png', () => png(64, 32), 32, 64, 32],
  ['webp', webp, 32, 64, 32],
  ['gif', () => gif(2), 1, 1, 1],
])('a %s image keeps its orientation and loses its location', { tags: 'extended' }, async (format, make, width, height, previewWidth) => {
  const file = await ann.upload(room, 'image', make());
  expect(file).toMatchObject({
    animated: format === 'gif',
    attachment: { content_type: `image/${format}`, width, height, placeholder: expect.stringMatching(/^iVBOR.{50,400}$/) },
  });
  expect(Buffer.concat(parts(file.attachment.id)).includes(LOCATION)).toBe(false);
  const measure = async (link: string) => (await ann.upload(room, 'copy', await ben.download(link))).attachment.width;
  expect([await measure(file.url), await measure(file.preview_url!)]).toEqual([width, previewWidth]);
});

test('a video gets a poster and a smaller web version, and a damaged one is served as it is', { tags: 'extended' }, async () => {
  const content = video();
  const damaged = await ann.upload(room, 'cut.mov', content.subarray(0, 999));
  const { id } = (await ann.upload(room, 'clip.mov', content)).attachment;
  await eventually(async () => (await ben.info(id)).web_url).toBeDefined();
  const file = await ben.info(id);
  const web = await ben.download(file.web_url!);
  expect([file.attachment.width, web.includes('avc1'), web.includes('mp4a'), web.includes(LOCATION), web.length < content.length]).toEqual([
    320,
    true,
    true,
    false,
    true,
  ]);
  expect((await ben.download(file.preview_url!)).includes('JFIF')).toBe(true);
  expect(await ben.download(damaged.url)).toHaveLength(999);
});

test.each([
  ['logo.png', 'image/png', '<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>'],
  ['page.jpg', 'text/html', '<!doctype html><script>alert(1)</script>'],
  ['script.gif', 'image/gif', 'GIF89a=1;alert(document.domain)'],
  ['playlist.mp4', 'video/mp4', '#EXTM3U\n#EXTINF:1,\nother.ts'],
  ['IMG_1.HEIC', 'image/heic', '\0\0\0\x18ftypheic\0\0\0\0mif1heic'],
])('%s is a plain download and is refused as a picture', async (name, type, content) => {
  const response = await anonymous.request('GET', (await ann.upload(room, name, content, type)).url);
  expect(await response.text()).toBe(content);
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'content-type': 'application/octet-stream',
    'x-content-type-options': 'nosniff',
    'content-disposition': expect.stringMatching(/^attachment/),
    'content-security-policy': expect.stringContaining('sandbox'),
  });
  expect(await ann.status('PUT', '/v1/me/picture', content)).toBe(400);
});

test('image bombs, hostile names and multipart bodies are refused and leave nothing behind', { tags: 'extended' }, async () => {
  const state = async () => [await used(ann), readdirSync(join(node.dataDir, 'files')).length];
  const before = await state();
  await expect(ann.upload(room, 'a.png', png(50_000, 50_000))).rejects.toThrow(/413.*megapixels/);
  await expect(ann.upload(room, 'a.gif', gif(100_000))).rejects.toThrow(/413.*frames/);
  for (const name of ['../../x', 'a\\b', '..', ' ', 'a\0b', 'a\r\nb', 'a\u202egpj.exe', 'x'.repeat(4096)])
    await expect(ann.upload(room, name, 'a')).rejects.toThrow(/400.*file name/);
  await expect(ann.upload(room, 'a', '--b\r\n\r\n'.repeat(100_000), 'multipart/form-data; boundary=b')).rejects.toThrow(/400.*multipart/);
  expect(await state()).toEqual(before);
  expect((await ann.upload(room, 'CON.txt', 'a')).attachment.name).toBe('_CON.txt');
  expect((await ann.upload(room, 'large.png', png(15_000, 15_000))).preview_url).toBeUndefined();
});

test('pictures are cropped and replaced, and emoji names are unique', { tags: 'extended' }, async () => {
  const pictures = (user: FileClient) => user.json<Pictures>('GET', `/v1/pictures?users=${annUser.id},${benUser.id}&rooms=${room}`);
  for (const path of ['me', `rooms/${room}`]) await ann.status('PUT', `/v1/${path}/picture`, png(600, 300));
  expect(await pictures(outsider)).toMatchObject({ users: [{ id: annUser.id }], rooms: [] });
  const { url } = (await pictures(ben)).rooms[0]!;
  expect((await ann.upload(room, 'copy', await ben.download(url))).attachment).toMatchObject({ width: 256, height: 256 });
  await ann.status('PUT', `/v1/rooms/${room}/picture`, png(9, 9));
  expect([await ben.status('GET', url), await ben.status('GET', (await pictures(ben)).rooms[0]!.url)]).toEqual([404, 200]);

  const path = `/v1/workspaces/${await api.room(annUser, 'workspace', { name: 'Fun' }, [benUser])}/emoji`;
  const add = (query: string) => ann.json<CustomEmoji>('POST', `${path}?${query}`, gif(2));
  const emoji = await add('name=:Wave:');
  expect((await ben.download(emoji.url)).toString('latin1', 0, 3)).toBe('GIF');
  await expect(add('name=wave')).rejects.toThrow('name_taken');
  await expect(add('name=<b>')).rejects.toThrow('400');
  await add('name=wave&pack=Greetings');
  await ann.status('DELETE', `${path}/${emoji.file}`);
  expect(await ben.json<CustomEmojiList>('GET', path)).toMatchObject({ emoji: [{ name: 'wave', pack: 'Greetings' }] });
});
