// nginx and HAProxy with the configurations that deploy/proxy has for people, as they are but for ports and places of files.

import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { createHash, generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { freePort } from '../src/node';

const START_MS = 10_000;
const KEYS = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const PUBLIC_KEY_HASH = createHash('sha256').update(KEYS.publicKey.export({ type: 'spki', format: 'der' })).digest('base64');

/**
 * Chromium arguments that make it trust these proxies. With `ignoreHTTPSErrors` instead, every new connection first fails
 * its handshake and restarts a request, and Chromium fails a request that restarts too often.
 */
export const TRUST_PROXY = [`--ignore-certificate-errors-spki-list=${PUBLIC_KEY_HASH}`];

/** What is before it: the ports of a node, for people and for probes. */
interface Node { http: string; admin: string }
interface Places { folder: string; plain: number; tls: number; node: Node }

/** Each text of the left has to be in the configuration, else the test would try something else than people have. */
function moved(file: string, changes: [string, string][]): string {
  return changes.reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`${file} has no "${from}" any more: say here what stands there now`);
    return text.replaceAll(from, to);
  }, readFileSync(resolve(import.meta.dirname, '../../../deploy/proxy', file), 'utf8'));
}

const KINDS = {
  nginx({ folder, plain, tls, node }: Places): { program: string; config: string; check: string[]; run: string[] } {
    const part = moved('nginx.conf', [
      ['listen [::]:80;', ''], ['listen [::]:443 ssl http2;', ''], ['listen 80;', `listen 127.0.0.1:${plain};`], ['listen 443 ssl http2;', `listen 127.0.0.1:${tls} ssl http2;`],
      ['server 127.0.0.1:8080 ', `server 127.0.0.1:${node.http} `], ['/etc/ssl/hubbub', folder],
    ]);
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${folder}/${kind};`).join(' ');
    const owner = process.getuid?.() === 0 ? 'user root;' : '';
    const config = moved('nginx-main.conf', [
      ['user www-data;', `${owner} daemon off;`], ['/run/nginx.pid', `${folder}/pid`], ['/var/log/nginx/error.log', 'stderr'],
      ['include /etc/nginx/conf.d/*.conf;', `${temporary}\n${part}`],
    ]);
    const words = ['-e', 'stderr', '-p', folder, '-c', join(folder, 'config')];
    return { program: 'nginx', config, check: ['-t', ...words], run: words };
  },
  HAProxy({ folder, plain, tls, node }: Places) {
    const config = moved('haproxy.cfg', [
      // Only root can become somebody else, and tests are not run by root alone.
      ['user haproxy', ''], ['group haproxy', ''], ['chroot /var/lib/haproxy', ''],
      ['bind :::80 v4v6', `bind 127.0.0.1:${plain}`], ['bind :::443 v4v6', `bind 127.0.0.1:${tls}`], ['/etc/ssl/hubbub', folder],
      ['127.0.0.1:8080', `127.0.0.1:${node.http}`], ['port 9090', `port ${node.admin}`], ['maxconn 100000', 'maxconn 100'],
    ]);
    return { program: 'haproxy', config, check: ['-c', '-f', join(folder, 'config')], run: ['-db', '-f', join(folder, 'config')] };
  },
};
export type Kind = keyof typeof KINDS;

export class Proxy {
  private constructor(readonly url: string, private readonly folder: string, private readonly child: ChildProcess) {}

  /** `node`: addresses of what it stands before. Errors: what the proxy says of its configuration. */
  static async start(kind: Kind, node: { url: string; admin: string }, edit = (config: string): string => config): Promise<Proxy> {
    const folder = mkdtempSync(join(tmpdir(), 'hubbub-proxy-'));
    certificate(folder);
    const [plain, tls] = [await freePort(), await freePort()];
    const { program, config, check, run } = KINDS[kind]({ folder, plain, tls, node: { http: new URL(node.url).port, admin: new URL(node.admin).port } });
    writeFileSync(join(folder, 'config'), edit(config));
    execFileSync(program, check, { stdio: 'pipe' });
    const log = openSync(join(folder, 'log'), 'a');
    const child = spawn(program, run, { stdio: ['ignore', log, log] });
    const until = Date.now() + START_MS;
    while (!(await listens(tls))) {
      if (child.exitCode !== null || Date.now() > until) throw new Error(`${program} did not start:\n${readFileSync(join(folder, 'log'), 'utf8')}`);
      await new Promise((again) => setTimeout(again, 50));
    }
    return new Proxy(`https://127.0.0.1:${tls}`, folder, child);
  }

  async stop(): Promise<void> {
    const gone = once(this.child, 'exit');
    this.child.kill('SIGTERM');
    await gone;
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/** As both programs want it: chain and key apart, and both in one file. */
function certificate(folder: string): void {
  const [chain, key] = [join(folder, 'fullchain.pem'), join(folder, 'privkey.pem')];
  writeFileSync(key, KEYS.privateKey.export({ type: 'pkcs8', format: 'pem' }));
  execFileSync('openssl', ['req', '-x509', '-key', key, '-days', '2', '-subj', '/CN=127.0.0.1', '-addext', 'subjectAltName=IP:127.0.0.1', '-out', chain], { stdio: 'pipe' });
  writeFileSync(join(folder, 'both.pem'), readFileSync(chain, 'utf8') + readFileSync(key, 'utf8'));
}

function listens(port: number): Promise<boolean> {
  return new Promise((answer) => {
    const socket = connect(port, '127.0.0.1', () => { socket.destroy(); answer(true); });
    socket.on('error', () => answer(false));
  });
}
