// `hubbub files sync` on what real directories hold.

import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, symlinkSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Api, type Person } from '../src/api';
import { eventually } from '../src/browser';
import { FolderClient, runSync, stateHome, SyncedDirectory } from '../src/folder';
import { HubbubNode } from '../src/node';

let node: HubbubNode, api: Api, ann: Person, ben: Person, a: SyncedDirectory, b: SyncedDirectory;

async function converge() {
  for (const directory of [a, b, a]) await directory.sync();
  const contents = await a.remote.contents();
  expect([a.contents(), b.contents()]).toEqual([contents, contents]);
  return Object.fromEntries(Object.entries(contents).map(([path, text]) => [path.replace(/conflict \w{8}/, 'conflict'), text]));
}

beforeAll(async () => {
  node = await HubbubNode.start();
  api = new Api(node.url);
  [ann, ben] = [await api.person('Ann'), await api.person('Ben')];
});
beforeEach(async () => {
  const room = await api.room(ann, 'group', {}, [ben]);
  a = new SyncedDirectory(node.directory, new FolderClient(node.url, ann, room));
  b = new SyncedDirectory(node.directory, new FolderClient(node.url, ben, room));
});
afterAll(() => node?.stop());

test('two folders converge after conflicting edits', { tags: 'quick' }, async () => {
  a.write({ 'plan.md': 'base', 'a-edits': 'base', 'b-edits': 'base', same: 'base' });
  await converge();
  a.write({ 'plan.md': 'from A', 'a-edits': 'A', same: 'equal', new: 'new A', 'x/child': 'in x', y: 'file y' });
  b.write({ 'plan.md': 'from B', 'b-edits': 'B', same: 'equal', new: 'new B', x: 'file x', 'y/child': 'in y' });
  rmSync(a.path('b-edits'));
  rmSync(b.path('a-edits'));
  expect(await converge()).toEqual({
    'plan.md': 'from A',
    'plan (conflict).md': 'from B',
    'a-edits': 'A',
    'b-edits': 'B',
    same: 'equal',
    new: 'new A',
    'new (conflict)': 'new B',
    'x/child': 'in x',
    'x (conflict)': 'file x',
    'y/child': 'in y',
    'y (conflict)': 'file y',
  });
  expect(await b.sync('--json')).toBe('{"event":"synced","files":11}\n');
});

test('names in any script and case, empty files and long names arrive unchanged', async () => {
  const long = `${'語'.repeat(84)}.md`;
  const names = ['ملف.txt', '📁/深/い/x', 'Readme', 'README', ' 50% #1 + a&b?.txt ', 'CON', '.profile', '-rf', long];
  const files = { empty: '', ...Object.fromEntries(names.map((name) => [name, `\ufeff${name}\r\n`])) };
  a.write(files);
  expect(await converge()).toEqual(files);
  a.write({ [long]: 'A' });
  b.write({ [long]: 'B' });
  expect(Object.values(await converge())).toEqual(expect.arrayContaining(['A', 'B']));
});

test('both Unicode forms of a name are one file, and names that cannot be synced are reported', async () => {
  await a.write({ 'e\u0301/u\u0308': 'one' }).sync();
  await b.sync();
  await b.write({ '\u00e9/\u00fc': 'two', '\u00e9/new': 'new' }).sync();
  await a.sync();
  expect(a.contents()).toEqual({ 'e\u0301/u\u0308': 'two', 'e\u0301/new': 'new' });
  a.write({ 'e\u0301/\u00fc': 'twin', 'back\\slash': 'x', fine: 'fine' });
  await expect(a.sync()).rejects.toThrow(/backslashes[^]*normalisation/);
  expect(await a.remote.contents()).toEqual({ '\u00e9/\u00fc': 'two', '\u00e9/new': 'new', fine: 'fine' });
});

test('a rename uploads nothing, and a deleted file goes to the trash', async () => {
  a.write({ 'old/one': '1', 'old/two': '2', 'old/copy': '2', gone: 'gone' });
  await converge();
  const used = await a.remote.usedBytes();
  renameSync(a.path('old'), a.path('new'));
  rmSync(a.path('gone'));
  expect(await converge()).toEqual({ 'new/one': '1', 'new/two': '2', 'new/copy': '2' });
  expect([await a.remote.usedBytes(), existsSync(b.path('old'))]).toEqual([used, false]);
  expect(b.trash()).toContain('gone');
});

test('an edit that keeps size and time is found, and a replaced file keeps its permissions', async () => {
  utimesSync(a.write({ script: 'one' }).path('script'), 1000, 1000);
  await converge();
  chmodSync(b.path('script'), 0o700);
  utimesSync(a.write({ script: 'two' }).path('script'), 1000, 1000);
  expect(await converge()).toEqual({ script: 'two' });
  expect(statSync(b.path('script')).mode & 0o777).toBe(0o700);
});

test('links, pipes and version control directories are left alone', async () => {
  const outside = mkdtempSync(join(node.directory, 'outside-'));
  await a.write({ 'linked/old': 'old', '.git/config': 'local' }).sync();
  rmSync(a.path('linked'), { recursive: true });
  symlinkSync(outside, a.path('linked'));
  symlinkSync(join(outside, 'target'), a.path('link'));
  execFileSync('mkfifo', [a.path('pipe')]);
  const remote = { 'linked/new': 'x', link: 'x', '.git/HEAD': 'x', fine: 'x' };
  for (const [path, text] of Object.entries(remote)) await b.remote.put(path, text);
  await expect(a.sync()).rejects.toThrow('skipped linked: it is a symbolic link');
  expect([readdirSync(outside), a.contents()]).toEqual([[], { '.git/config': 'local', fine: 'x' }]);
  expect(await a.remote.contents()).toEqual({ ...remote, 'linked/old': 'old' });
});

test('an emptied directory deletes nothing unless asked to', async () => {
  const files = { 'd/one': '1', 'd/two': '2' };
  await a.write(files).sync();
  rmSync(a.path('d'), { recursive: true });
  await expect(a.sync()).rejects.toThrow('2 of 2 synced files are missing');
  await a.sync('--restore-missing');
  expect(a.contents()).toEqual(files);
  rmSync(a.root, { recursive: true });
  await a.sync();
  expect(a.contents()).toEqual(files);
  rmSync(a.path('d'), { recursive: true });
  await a.sync('--allow-mass-delete');
  expect(await a.remote.contents()).toEqual({});
});

test('a newcomer signs in once, with a password or a token', async () => {
  await api.room(ann, 'group', { name: 'Design' }, []);
  const sync = (root: string, flags: string[] = [], input = '') => runSync(['#design', root, '--url', node.url, ...flags], input).done();
  await expect(sync(a.root)).rejects.toThrow('pass --user or --token-file');
  await expect(sync(a.root, ['--user', ann.name], 'wrong\n')).rejects.toThrow('incorrect');
  await sync(a.write({ file: 'x' }).root, ['--user', ann.name], `${ann.password}\r\n`);
  expect(await sync(a.root)).toBe('files in sync: 1\n');
  const saved = join(stateHome(), 'hubbub/sync', readdirSync(join(stateHome(), 'hubbub/sync'))[0]!);
  expect(statSync(saved).mode & 0o077).toBe(0);
  // Release 0.6.0 kept the sign-in in the directory.
  renameSync(saved, a.path('.hubbub/login.json'));
  expect(await sync(a.root)).toBe('files in sync: 1\n');
  cpSync(a.root, `${a.root}-copy`, { recursive: true });
  await expect(sync(`${a.root}-copy`)).rejects.toThrow('not signed in');
  await expect(a.sync()).rejects.toThrow('synced with another room');

  await expect(api.ask('POST', '/v1/me/device-tokens', null, {})).rejects.toThrow('unauthenticated');
  await expect(api.ask('POST', '/v1/me/device-tokens', ann, {})).rejects.toThrow('reauthentication_required');
  const { refresh } = await api.ask<{ refresh: string }>('POST', '/v1/me/device-tokens', ann, { password: ann.password });
  for (const [index, token] of [refresh, ann.access, node.command(['token', ann.name])].entries()) {
    const flags = ['--token-file', node.file('token', token)];
    expect(await sync(b.path(`${index}`), flags)).toContain('downloaded  file');
    expect(await sync(b.path(`${index}`), flags)).toBe('files in sync: 1\n');
  }
});

test('watchers converge across a server crash, and stop when the directory disappears', async () => {
  const [first, second] = [a.write({ note: 'base' }).start('--watch'), b.start('--watch')];
  await eventually(() => b.contents()).toEqual({ note: 'base' });
  await expect(a.sync()).rejects.toThrow('is running there');
  await node.kill();
  a.write({ note: 'A' });
  b.write({ note: 'B' });
  await node.run();
  for (const directory of [a, b]) await eventually(() => Object.values(directory.contents()).sort()).toEqual(['A', 'B']);
  expect(a.contents()).toEqual(b.contents());
  renameSync(a.root, `${a.root}-unmounted`);
  await expect(first.done()).rejects.toThrow('unmounted');
  second.child.kill('SIGTERM');
  await second.done();
  expect([existsSync(a.root), await a.remote.contents()]).toEqual([false, b.contents()]);
});

test('temporary files and the patterns of the ignore file are skipped', async () => {
  const temporary = ['plan.md~', '#plan.md#', '~WRL0001.tmp', 'a.crdownload', 'a.part', '.Trash-1000/files/a', '.env', 'x/Icon\r'];
  const listed = ['top', 'x/build/a', 'x/a.log', 'docs/b.bak', 'docs/x/y/a.bak', 'cafe\u0301', 'v1', '{{x}}/a', '#note'];
  const synced = ['.env.example', 'build', 'docs/c.bak', 'keep.log', 'plan.md', 'v12', 'wheel.part', 'x/top'];
  a.write(Object.fromEntries([...temporary, ...listed, ...synced].map((name) => [name, name])));
  a.write({
    '.hubbubignore':
      '\ufeff/top\r\n# [comment\r\n\r\nbuild/\r*.log \n!keep.log\ndocs/**/[!c-z].bak\ncaf\u00e9\nv?\n{{x}}/\n\\#note\n!wheel.part',
  });
  await a.sync();
  expect(Object.keys(await a.remote.contents()).sort()).toEqual(synced);
  await expect(a.write({ '.hubbubignore': 'fine\n[oops' }).sync()).rejects.toThrow(/\.hubbubignore: line 2/);
  await expect(a.write({ '.hubbubignore': Buffer.from('caf\u00e9', 'latin1') }).sync()).rejects.toThrow(/cannot read.*UTF-8/);
});

test('a wildcard of the ignore file matches a letter that is not ASCII', async () => {
  const listed = ['résumé.pdf', 'cafés', 'cafée', 'caféé', '報告一.txt', 'vü', 'vé'];
  const synced = ['café', '報告一二.txt', 'v1'];
  a.write(Object.fromEntries([...listed, ...synced].map((name) => [name, name])));
  await a.write({ '.hubbubignore': 'r?sum?.pdf\ncafé?\n報告?.txt\nv[!0-9]' }).sync();
  expect(Object.keys(await a.remote.contents()).sort()).toEqual(synced.sort());
  await expect(a.write({ '.hubbubignore': 'caf[éè]' }).sync()).rejects.toThrow(/line 1 .*not ASCII/);
});

test('ignoring synced files deletes nothing on either side, and neither does including them again', async () => {
  const files = { 'out/both': '1', 'out/local': '2', 'out/remote': '3' };
  a.write(files);
  await converge();
  expect(await a.write({ '.hubbubignore': 'out/' }).sync()).toMatch(/ignored +out\/both/);
  expect([a.contents('out'), await a.remote.contents()]).toEqual([files, files]);
  rmSync(a.path('out/remote'));
  rmSync(b.path('out/local'));
  for (const directory of [b, a]) await directory.sync();
  expect(a.contents('out')).toEqual({ 'out/both': '1', 'out/local': '2' });
  rmSync(a.path('.hubbubignore'));
  expect(await converge()).toEqual(files);
});

test('the room cannot supply an ignore file', async () => {
  await b.remote.put('.hubbubignore', '!.env');
  await a.write({ '.env': 'secret' }).sync();
  expect([a.contents(), await a.remote.contents()]).toEqual([{ '.env': 'secret' }, { '.hubbubignore': '!.env' }]);
});

test("a file replaces a directory that holds only a file manager's leftovers", async () => {
  a.write({ 'x/deep/child': '1', 'y/child': '2' });
  await converge();
  b.write({ 'x/.DS_Store': 'view', 'x/deep/Thumbs.db': 'view', 'y/draft~': 'work' });
  for (const name of ['x', 'y']) rmSync(a.path(name), { recursive: true });
  await a.write({ x: 'file x', y: 'file y' }).sync();
  await expect(b.sync()).rejects.toThrow(/cannot sync y: .*ignored files/);
  expect(b.contents()).toEqual({ x: 'file x', 'y/draft~': 'work' });
});
