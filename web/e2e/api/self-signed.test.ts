// Services with the certificate that a plain `openssl req -x509` creates, which is marked as an authority.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpsServer } from 'node:https';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer, TLSSocket } from 'node:tls';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { checkServices } from '../src/diagnostics';
import { needs } from '../src/tools';

const directory = mkdtempSync(join(tmpdir(), 'hubbub-self-signed-'));
afterAll(() => rmSync(directory, { recursive: true }));

interface Pair {
  key: string;
  cert: string;
}

function selfSigned(host: string): Pair {
  const command = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=${host}`;
  execFileSync('openssl', command.split(' '), { cwd: directory, stdio: 'ignore' });
  return { key: readFileSync(join(directory, 'key'), 'utf8'), cert: readFileSync(join(directory, 'cert'), 'utf8') };
}

/** The bundle is saved as Windows PowerShell would. */
function caFile(...pairs: Pair[]): string {
  const path = join(directory, 'ca.pem');
  writeFileSync(path, `\ufeff${pairs.map(({ cert }) => cert.replaceAll('\n', '\r\n')).join('')}`, 'utf16le');
  return path;
}

async function listen(server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function speakSmtp(socket: Socket, pair: Pair, commands: string[]): void {
  socket.on('error', () => undefined);
  socket.on('data', (line: Buffer) => {
    const command = line.toString().slice(0, 4);
    commands.push(command);
    if (command === 'EHLO') socket.write('250-relay\r\n250-STARTTLS\r\n250 AUTH PLAIN\r\n');
    else if (command !== 'STAR') socket.write(command === 'AUTH' ? '235 ok\r\n' : '250 ok\r\n');
    else socket.write('220 ok\r\n', () => speakSmtp(new TLSSocket(socket, { isServer: true, ...pair }), pair, commands));
  });
}

test.each(['smtps', 'smtp'])('HTTPS, S3 and %s trust only a listed certificate with the right name', async (scheme) => {
  needs('openssl');
  const [right, lookalike, misnamed] = [selfSigned('127.0.0.1'), selfSigned('127.0.0.1'), selfSigned('other.test')];
  const cases: [Pair, RegExp][] = [
    [right, /^ok$/],
    [lookalike, /current certificate, or its authority, to outbound\.ca_file\)?$/],
    [misnamed, /as subjectAltName\)?$/],
  ];
  for (const [pair, result] of cases) {
    const commands: string[] = [];
    const greet = (socket: Socket): void => {
      speakSmtp(socket, pair, commands);
      socket.write('220 relay\r\n');
    };
    const relay = await listen(scheme === 'smtps' ? createTlsServer(pair, greet) : createServer(greet));
    const site = await listen(
      createHttpsServer(pair, (request, response) =>
        response.setHeader('etag', '"1"').end(request.url?.startsWith('/files') ? '<ListBucketResult/>' : '{}'),
      ),
    );
    const results = await checkServices({
      HUBBUB_OUTBOUND_CA_FILE: caFile(misnamed, right),
      HUBBUB_NODE_PUBLIC_URL: 'https://chat.test',
      HUBBUB_MAIL_SMTP_URL: scheme === 'smtps' ? `smtps://${relay}` : `smtp://${relay}?tls=required`,
      HUBBUB_MAIL_FROM: 'chat@chat.test',
      HUBBUB_MAIL_USERNAME: 'chat',
      HUBBUB_MAIL_PASSWORD: 'password',
      HUBBUB_SEARCH_OPENSEARCH_URL: `https://${site}`,
      HUBBUB_FILES_S3_ENDPOINT: `https://${site}`,
      HUBBUB_FILES_S3_BUCKET: 'files',
      HUBBUB_FILES_S3_ACCESS_KEY: 'key',
      HUBBUB_FILES_S3_SECRET: 'password',
      // Nothing listens at the proxy's address.
      HTTPS_PROXY: 'http://127.0.0.1:1',
      NO_PROXY: site,
    });
    const expected: unknown = expect.stringMatching(result);
    expect(results).toEqual({ mail: expected, search: expected, files: expected });
    expect(commands.includes('AUTH')).toBe(pair === right);
  }
});

test('the advice for a provider such as Azure AD B2C leads to settings that work', async () => {
  needs('openssl');
  const pair = selfSigned('127.0.0.1');
  const server = createHttpsServer(pair, (request, response) => {
    const endpoints = { authorization_endpoint: `${site}/authorize`, token_endpoint: `${site}/token`, jwks_uri: `${site}/keys` };
    const documents: Record<string, [number, object]> = {
      '/policy/.well-known/openid-configuration': [200, { issuer: `${site}/tenant/`, ...endpoints }],
      '/keys': [200, { keys: [] }],
      '/token': [400, { error: 'invalid_grant' }],
    };
    const [status, document] = documents[request.url ?? ''] ?? [404, {}];
    response.writeHead(status).end(JSON.stringify(document));
  });
  const site: string = `https://${await listen(server)}`;
  const check = async (issuer: string, discovery = ''): Promise<unknown> => {
    const provider = { HUBBUB_OIDC_ISSUER: issuer, HUBBUB_OIDC_CLIENT_ID: 'chat', HUBBUB_OIDC_DISCOVERY_URL: discovery };
    return (await checkServices({ HUBBUB_OUTBOUND_CA_FILE: caFile(pair), ...provider }))['sign-in (SSO)'];
  };
  const discovery = `${site}/policy/.well-known/openid-configuration`;
  expect(await check(`${site}/policy`)).toContain(`${site}/tenant/; set \`issuer\` to exactly that, and \`discovery_url\` to ${discovery}`);
  expect(await check(`${site}/tenant/`)).toContain('or set `discovery_url`');
  expect(await check(`${site}/tenant/`, discovery)).toBe('ok');
});
