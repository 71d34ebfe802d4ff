// Runs a page's `sh test` blocks in one shell, in an empty directory. Only the port numbers are changed.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { codeBlocks, ROOT } from './markdown.mjs';

const BINARY = resolve(process.env.HUBBUB_BIN ?? join(ROOT, 'target/debug/hubbub'));
const PORT = /(?<=[ :])(?:808\d|909\d|700\d|7700|9190)\b/g;
const SEPARATOR = '--- end of block ---';
// Ends a readiness loop whose server never starts.
const DEADLINE_MS = 240_000;

export const commandsOf = (page) => codeBlocks(readFileSync(join(ROOT, 'docs', page), 'utf8'), 'sh test');

/** Holds a free port below those of web/e2e and the ephemeral range, so that nothing takes it while its server restarts. */
async function reservePort() {
  for (;;) {
    // `fetch` refuses port 10080.
    const server = createServer().listen(10_100 + Math.floor(Math.random() * 1_900), '127.0.0.1');
    try {
      await once(server, 'listening');
      return server;
    } catch (error) {
      if (error.code !== 'EADDRINUSE') throw error;
    }
  }
}

async function withFreePorts(script) {
  const servers = new Map();
  for (const port of new Set(script.match(PORT))) servers.set(port, await reservePort());
  const moved = script.replace(PORT, (port) => servers.get(port).address().port);
  await Promise.all([...servers.values()].map((server) => once(server.close(), 'close')));
  return moved;
}

/** Runs a script in its own process group, and kills whatever it leaves running. */
async function execute(script, options) {
  const shell = spawn('sh', ['-ec', `exec 2>&1\n${script}`], { ...options, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  const stop = () => {
    try {
      process.kill(-shell.pid, 'SIGKILL');
    } catch (error) {
      if (error.code !== 'ESRCH') throw error;
    }
  };
  const deadline = setTimeout(stop, DEADLINE_MS);
  process.once('SIGINT', stop).once('SIGTERM', stop);
  shell.once('exit', stop);
  let output = '';
  shell.stdout.setEncoding('utf8').on('data', (chunk) => (output += chunk));
  const [code] = await once(shell, 'close');
  clearTimeout(deadline);
  process.off('SIGINT', stop).off('SIGTERM', stop);
  return { code, output };
}

/** Lays out what `cargo xtask up` leaves in a checkout, with the server under test. The space in its name checks the page's quoting. */
function builtCheckout(directory) {
  const checkout = join(directory, 'a checkout');
  mkdirSync(join(checkout, 'target/debug'), { recursive: true });
  symlinkSync(BINARY, join(checkout, 'target/debug/hubbub'));
  symlinkSync(join(ROOT, 'web'), join(checkout, 'web'));
  return checkout;
}

/** The environment of a reader who has installed `hubbub`. */
function installed(directory) {
  symlinkSync(BINARY, join(directory, 'hubbub'));
  return { PATH: `${directory}:${process.env.PATH}` };
}

/** The environment of a reader who has only built a checkout. npm keeps this user's registry and cache. */
export function fromCheckout(directory) {
  assert.ok(existsSync(join(ROOT, 'web/node_modules')), 'web/node_modules does not exist: run `npm ci` in web');
  const inherited = Object.entries(process.env).filter(([name]) => !/^(HUBBUB_|INIT_CWD$)/.test(name));
  return {
    ...Object.fromEntries(inherited),
    CHECKOUT: builtCheckout(directory),
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
  };
}

/** Fails if any command fails. Returns a function that gives the output of the last block containing some text. */
export async function run(blocks, environment = installed) {
  assert.ok(existsSync(BINARY), `${BINARY} does not exist: build it, or set HUBBUB_BIN`);
  const directory = mkdtempSync(join(tmpdir(), 'hubbub-docs-'));
  try {
    const cwd = join(directory, 'empty');
    mkdirSync(cwd);
    const script = await withFreePorts(blocks.join(`\necho '${SEPARATOR}'\n`));
    const { code, output } = await execute(script, { cwd, env: environment(directory) });
    const logs = readdirSync(cwd)
      .filter((name) => name.endsWith('.log'))
      .map((name) => `${name}:\n${readFileSync(join(cwd, name), 'utf8').slice(-2000)}`);
    assert.equal(code, 0, [output, ...logs].join('\n'));
    return (text) => output.split(SEPARATOR)[blocks.findLastIndex((block) => block.includes(text))];
  } finally {
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
