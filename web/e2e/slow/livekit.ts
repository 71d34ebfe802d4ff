// LiveKit on loopback. It is built with Go into the user's cache directory, which takes minutes the first time.

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { condaProgram } from '../services/conda';
import { startDaemon } from '../src/daemon';
import { freePort } from '../src/node';

const VERSION = '1.13.5';
const SECRET = 'canary-q7x-livekit-0123456789abcdef';

async function install(): Promise<string> {
  const directory = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'hubbub', `livekit-${VERSION}`);
  const program = join(directory, 'server');
  if (!existsSync(program)) {
    const env = { ...process.env, CGO_ENABLED: '0', GOBIN: directory };
    await promisify(execFile)(condaProgram('go=1.26', 'go'), ['install', `github.com/livekit/livekit-server/cmd/server@v${VERSION}`], {
      env,
    });
  }
  return program;
}

export interface LiveKit {
  /** The settings for a node. */
  env: Record<string, string>;
  run(): Promise<void>;
  stop(): Promise<void>;
}

export async function startLiveKit(): Promise<LiveKit> {
  const [program, port, udp] = [await install(), await freePort(), await freePort()];
  const config = {
    port,
    bind_addresses: ['127.0.0.1'],
    keys: { hubbub: SECRET },
    room: { auto_create: false },
    rtc: {
      udp_port: udp,
      tcp_port: 0,
      node_ip: '127.0.0.1',
      use_external_ip: false,
      enable_loopback_candidate: true,
      ips: { includes: ['127.0.0.1/32'] },
      // Without an entry, LiveKit uses public STUN servers.
      stun_servers: [`127.0.0.1:${udp}`],
    },
  };
  const start = (): ReturnType<typeof startDaemon> => startDaemon(program, ['--config-body', JSON.stringify(config)], port);
  let stop = await start();
  return {
    env: { HUBBUB_CALLS_LIVEKIT_URL: `ws://127.0.0.1:${port}`, HUBBUB_CALLS_LIVEKIT_KEY: 'hubbub', HUBBUB_CALLS_LIVEKIT_SECRET: SECRET },
    run: async () => void (stop = await start()),
    stop: () => stop(),
  };
}
