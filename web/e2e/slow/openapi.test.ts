// Schemathesis generates requests from the OpenAPI document, and checks a real node's responses against it.
// `SCHEMATHESIS` names an installed program; otherwise the test installs one in a temporary directory.

import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Api } from '../src/api';
import { HubbubNode } from '../src/node';

const run = promisify(execFile);
const DOCUMENT = join(import.meta.dirname, '../../../docs/api/openapi.json');
const { tags } = JSON.parse(readFileSync(DOCUMENT, 'utf8')) as { tags: { name: string }[] };
const directory = mkdtempSync(join(tmpdir(), 'hubbub-schemathesis-'));
const program = process.env.SCHEMATHESIS ?? join(directory, 'bin/schemathesis');
const SCOPES = ['users', 'tokens', 'rooms', 'messages', 'webhooks', 'bots', 'privacy'];

beforeAll(async () => {
  if (process.env.SCHEMATHESIS) return;
  await run('python3', ['-m', 'venv', directory]);
  await run(join(directory, 'bin/pip'), ['install', '--quiet', 'schemathesis==4.32.5']);
}, 300_000);
afterAll(() => rmSync(directory, { recursive: true, force: true }));

async function expectConformance(filters: string[]) {
  // Generated URLs must not be fetched.
  const node = await HubbubNode.start([], { HUBBUB_OUTBOUND_ALLOW_PUBLIC: 'false' });
  onTestFinished(() => node.stop());
  const api = new Api(node.url);
  const [admin, member] = [await api.person('Admin'), await api.person('Member')];
  const room = await api.room(admin, 'workspace', { name: 'Acme' }, [member]);
  const channel = await api.room(admin, 'channel', { name: 'general', workspace: room }, [member]);
  await api.post(admin, channel, 'hello');
  const { secret } = await api.ask<{ secret: string }>('POST', '/v1/admin/api-keys', admin, { name: 'test', scopes: SCOPES });
  const hooks = { SCHEMATHESIS_HOOKS: join(import.meta.dirname, 'schemathesis_hooks.py'), PYTHONDONTWRITEBYTECODE: '1' };
  const env = { ...process.env, ...hooks, WORKSPACE: room, ROOM: channel, MEMBER: member.id, ACCESS: admin.access, API_KEY: secret };
  const config = join(import.meta.dirname, 'schemathesis.toml');
  const options = ['--config-file', config, 'run', DOCUMENT, '--url', node.url, ...filters];
  const failures = await run(program, options, { env, cwd: directory, timeout: 500_000, maxBuffer: 1 << 26 }).then(
    () => '',
    (error: Error & { stdout: string }) => `${error.message}\n${error.stdout}`,
  );
  expect(failures).toBe('');
  // A run that lost its token or its room would pass on refusals alone.
  expect(await api.ask('GET', `/v1/rooms/${channel}`, admin)).toMatchObject({ room: channel });
}

// In parts, so that each ends before its access token expires.
test.each([0, 1, 2, 3])(
  'part %i of the API conforms',
  async (part) => {
    const filters = tags.filter((_, index) => index % 4 === part).flatMap(({ name }) => ['--include-tag', name]);
    // Signing out would revoke the run's token, and Schemathesis cannot encode a tus body.
    filters.push('--exclude-operation-id-regex', '^(logOut|continueUpload)$');
    await expectConformance(filters);
  },
  600_000,
);

test('the integration routes accept the boundary values that the document allows', { timeout: 600_000 }, async () => {
  await expectConformance([
    ...'--mode positive --phases coverage --checks positive_data_acceptance'.split(' '),
    ...['server', 'webhooks', 'bots'].flatMap((tag) => ['--include-tag', tag]),
    // A URL must pass the outbound policy, a room's valid settings depend on its kind, and `post` and `react` depend on `viewers`.
    '--exclude-operation-id-regex=^(createWebhook|updateWebhook|setBeforeSendHook|setSlashCommand|ensureRoom|updateServerRoom|setServerRoomAccess)$',
    // The document does not constrain a path's room type, and a pattern cannot list the emoji.
    '--exclude-operation-id=putRoomType',
    '--exclude-operation-id=sendFloatingReactions',
    // Not every text is a file name.
    '--exclude-operation-id=serverUploadFile',
    // These take an opaque cursor, an image, or one of two optional fields.
    ...['serverRooms', 'serverUsers', 'setServerRoomPicture', 'serverEdit', 'serverTranscript'].flatMap((id) => [
      '--exclude-operation-id',
      id,
    ]),
  ]);
});
