// llama.cpp's server with a very small chat model. Both are installed into the user's cache directory on first use.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { condaProgram } from '../../services/conda';
import { freePort } from '../../src/node';

const MODEL = 'SmolLM2-135M-Instruct';
const KEY = 'canary-q7x-llama';
const START_MS = 120_000;

async function modelFile(): Promise<string> {
  const path = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'hubbub', `${MODEL}.gguf`);
  if (existsSync(path)) return path;
  mkdirSync(dirname(path), { recursive: true });
  const [run, venv] = [promisify(execFile), mkdtempSync(join(tmpdir(), 'hubbub-gguf-'))];
  try {
    await run('python3', ['-m', 'venv', venv]);
    await run(join(venv, 'bin/pip'), ['install', '--quiet', '--no-compile', 'gguf==0.19.0', 'huggingface_hub==2.10.0']);
    await run(join(venv, 'bin/python'), [join(import.meta.dirname, 'convert.py'), `HuggingFaceTB/${MODEL}`, path]);
  } finally {
    rmSync(venv, { recursive: true });
  }
  return path;
}

export interface Llama {
  /** The settings for a node. */
  env: Record<string, string>;
  stop: () => Promise<void>;
}

/** Sampling is greedy, so that answers are repeatable. */
export async function startLlama(contextTokens: number): Promise<Llama> {
  const [program, model, port] = [condaProgram('llama.cpp=9222=cpu*', 'llama-server'), await modelFile(), await freePort()];
  const options = { model, host: '127.0.0.1', port, 'api-key': KEY, 'ctx-size': contextTokens, parallel: 1, threads: 1, temp: 0 };
  const child = spawn(program, ['--offline', ...Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)])], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  child.stderr.on('data', (data) => (log = (log + String(data)).slice(-3_000)));
  const stop = async (): Promise<void> => {
    if (child.kill('SIGKILL')) await once(child, 'exit');
  };
  const [url, deadline] = [`http://127.0.0.1:${port}`, Date.now() + START_MS];
  while (!(await fetch(`${url}/health`).catch(() => null))?.ok) {
    if (child.exitCode !== null || Date.now() > deadline) {
      await stop();
      throw new Error(`llama-server did not start:\n${log}`);
    }
    await setTimeout(200);
  }
  return { env: { HUBBUB_ASSISTANT_URL: url, HUBBUB_ASSISTANT_MODEL: MODEL, HUBBUB_ASSISTANT_KEY: KEY }, stop };
}
