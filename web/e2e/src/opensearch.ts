// A real OpenSearch on loopback. Maven fetches its core distribution once, into the user's cache directory.

import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { mavenArchive } from './maven';
import { freePort } from './node';

const VERSION = '3.6.0';
const ARTIFACT = `org.opensearch.distribution.integ-test-zip:opensearch:${VERSION}:zip`;
const START_MS = 240_000;
const NOBODY = 65534;

export class OpenSearch {
  private constructor(
    readonly url: string,
    private readonly directory: string,
    private readonly child: ChildProcess,
  ) {}

  static async start(): Promise<OpenSearch> {
    // OpenSearch refuses to run as root, so TMPDIR must be accessible to other users.
    const directory = mkdtempSync(join(tmpdir(), 'hubbub-opensearch-'));
    const user = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
    execFileSync('python3', ['-m', 'zipfile', '-e', mavenArchive('opensearch', ARTIFACT), directory]);
    const home = join(directory, `opensearch-${VERSION}`);
    mkdirSync(join(directory, 'tmp'));
    if (user.uid) execFileSync('chown', ['-R', `${NOBODY}:${NOBODY}`, directory]);
    const port = await freePort();
    const jvm = [
      '-Xms384m',
      '-Xmx384m',
      '-XX:TieredStopAtLevel=1',
      '-XX:+UseSerialGC',
      `-javaagent:${home}/agent/opensearch-agent.jar`,
      '-Dlog4j2.disable.jmx=true',
      `-Djava.io.tmpdir=${directory}/tmp`,
      `-Dopensearch.path.home=${home}`,
      `-Dopensearch.path.conf=${home}/config`,
    ];
    const settings = [
      'discovery.type=single-node',
      'node.attr.zone=a',
      'network.host=127.0.0.1',
      `http.port=${port}`,
      'transport.port=0',
      'cluster.routing.allocation.disk.threshold_enabled=false',
    ];
    const log = openSync(join(directory, 'log'), 'a');
    const child = spawn(
      'java',
      [...jvm, '-cp', `${home}/lib/*`, 'org.opensearch.bootstrap.OpenSearch', ...settings.map((setting) => `-E${setting}`)],
      { cwd: home, stdio: ['ignore', log, log], ...user },
    );
    const service = new OpenSearch(`http://127.0.0.1:${port}`, directory, child);
    const deadline = Date.now() + START_MS;
    while (
      !(await fetch(`${service.url}/_cluster/health?wait_for_status=green`).then(
        ({ ok }) => ok,
        () => false,
      ))
    ) {
      if (child.exitCode !== null || Date.now() > deadline) {
        const output = readFileSync(join(directory, 'log'), 'utf8');
        await service.stop();
        throw new Error(`OpenSearch did not start:\n${output.slice(-3000)}`);
      }
      await sleep(200);
    }
    return service;
  }

  async stop(): Promise<void> {
    if (this.child.kill('SIGKILL')) await once(this.child, 'exit');
    rmSync(this.directory, { recursive: true, force: true });
  }
}
