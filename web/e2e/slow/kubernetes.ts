// A Kubernetes control plane on loopback. It has no kubelet, so pods are admitted but never start.

import { execFile } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { condaProgram } from '../services/conda';
import { startDaemon } from '../src/daemon';
import { freePort } from '../src/node';
import { until } from '../src/notified';

const VERSION = '1.34';

/** Runs a client program and returns its output. */
type Client = (args: string[], input?: string) => Promise<string>;

async function start(program: string, port: number, flags: Record<string, string | number>): Promise<void> {
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  onTestFinished(await startDaemon(program, args, port));
}

/** The clients get none of this process's variables, which could select another cluster. */
function client(program: string, home: string, kubeconfig: string): Client {
  return async (args, input) => {
    const running = promisify(execFile)(program, args, { env: { PATH: process.env.PATH, HOME: home, KUBECONFIG: kubeconfig } });
    running.child.stdin?.end(input);
    return (await running).stdout;
  };
}

/** Everything stops when the current test ends. */
export async function startKubernetes(): Promise<{ kubectl: Client; helm: Client }> {
  const home = mkdtempSync(join(tmpdir(), 'hubbub-kubernetes-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  const file = (name: string, content: string | Buffer): string => {
    writeFileSync(join(home, name), content);
    return join(home, name);
  };
  const [etcd, peers, api, controllers] = [await freePort(), await freePort(), await freePort(), await freePort()];
  const [etcdUrl, token] = [`http://127.0.0.1:${etcd}`, randomUUID()];
  const key = file('accounts.key', generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ type: 'pkcs1', format: 'pem' }));
  const config = {
    clusters: [{ name: 'test', cluster: { server: `https://127.0.0.1:${api}`, 'certificate-authority': join(home, 'apiserver.crt') } }],
    users: [{ name: 'test', user: { token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
  const kubeconfig = file('kubeconfig', JSON.stringify(config));
  const kubectl = client(condaProgram(`kubernetes-client=${VERSION}`, 'kubectl'), home, kubeconfig);

  await start(condaProgram('etcd=3.4', 'etcd'), etcd, {
    'data-dir': join(home, 'etcd'),
    'listen-client-urls': etcdUrl,
    'advertise-client-urls': etcdUrl,
    'listen-peer-urls': `http://127.0.0.1:${peers}`,
  });
  await start(condaProgram(`kubernetes-server=${VERSION}`, 'kube-apiserver'), api, {
    'etcd-servers': etcdUrl,
    'bind-address': '127.0.0.1',
    'secure-port': api,
    'advertise-address': '127.0.0.1',
    // The reconciler refuses a loopback address.
    'endpoint-reconciler-type': 'none',
    'cert-dir': home,
    'token-auth-file': file('tokens.csv', `${token},test,test,system:masters\n`),
    'service-account-issuer': 'test',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
  });
  await until(() => kubectl(['get', '--raw', '/readyz']));
  await start(condaProgram(`kubernetes-server=${VERSION}`, 'kube-controller-manager'), controllers, {
    kubeconfig,
    'bind-address': '127.0.0.1',
    'secure-port': controllers,
    'leader-elect': 'false',
    controllers: 'statefulset,job,serviceaccount',
  });
  return { kubectl, helm: client(condaProgram('kubernetes-helm=4.2', 'helm'), home, kubeconfig) };
}
