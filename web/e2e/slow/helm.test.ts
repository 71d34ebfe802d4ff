// Installs and upgrades the chart on a real API server, in a namespace that enforces the restricted Pod Security Standard.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../src/notified';
import { startKubernetes } from './kubernetes';

const ROOT = resolve(import.meta.dirname, '../../..');
const CHART = join(ROOT, 'deploy/helm/hubbub');
/** 0.6.0, and 0.1.0, whose values an installation still has if every upgrade used `--reuse-values`. */
const RELEASES = ['de634bc3', 'f27fe53'];
const VALUES = {
  config: { trace: { ratio: 0.25 }, files: { dir: '/files', user_bytes_max: 21_474_836_480 } },
  ingress: { enabled: true, className: 'haproxy', host: 'chat.example.org', tlsSecret: 'certificate' },
  serviceAccount: { create: true, annotations: { 'example.org/role': 'chat' } },
  extraEnv: [{ name: 'HUBBUB_MAIL_PASSWORD', valueFrom: { secretKeyRef: { name: 'mail', key: 'password' } } }],
  extraVolumes: [{ name: 'files', persistentVolumeClaim: { claimName: 'shared' } }],
  extraVolumeMounts: [{ name: 'files', mountPath: '/files' }],
  affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'kubernetes.io/hostname' }] } },
  podLabels: { team: 'chat' },
};

function releasedChart(commit: string) {
  const directory = mkdtempSync(join(tmpdir(), 'hubbub-chart-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  execFileSync('tar', ['-xC', directory], { input: execFileSync('git', ['archive', `${commit}:deploy/helm/hubbub`], { cwd: ROOT }) });
  return directory;
}

test('Kubernetes creates the pods of a cluster, and upgrades released charts', { timeout: 600_000 }, async () => {
  const { kubectl, helm } = await startKubernetes();
  const list = async (...args: string[]) => JSON.parse(await kubectl(['get', ...args, '-o', 'json'])).items;
  await kubectl(['label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce=restricted']);

  // Helm would wait for the migration to finish, so the test creates that job itself, before anything else exists.
  const release = ['chat', CHART, '-f', join(CHART, 'values-scylladb.yaml'), '-f', '-'];
  await kubectl(['create', '-f', '-'], await helm(['template', ...release, '-s', 'templates/tables.yaml'], JSON.stringify(VALUES)));
  await until(async () => expect(await list('pods', '-l', 'job-name=chat-tables')).toHaveLength(1));

  await helm(['install', ...release, '--no-hooks'], JSON.stringify(VALUES));
  await until(async () => expect(await list('pods', '-l', 'team=chat')).toHaveLength(3));
  const [{ spec }] = await list('pods', '-l', 'team=chat');
  expect(spec).toMatchObject({ serviceAccountName: 'chat', affinity: VALUES.affinity });
  expect(spec.containers[0].env).toContainEqual(VALUES.extraEnv[0]);
  expect(spec.containers[0].volumeMounts).toContainEqual(VALUES.extraVolumeMounts[0]);
  expect(await list('ingresses')).toMatchObject([{ spec: { rules: [{ host: 'chat.example.org' }] } }]);
  const [{ data }] = await list('configmaps', '-l', 'app.kubernetes.io/instance=chat');
  expect(data['hubbub.toml'].split('\n')).toEqual(expect.arrayContaining(['ratio = 0.25', 'user_bytes_max = 21474836480']));

  for (const commit of RELEASES) {
    // A Service's name must start with a letter.
    const name = `release-${commit}`;
    await helm(['install', name, releasedChart(commit)]);
    // With this flag, the defaults of newer values are absent.
    await helm(['upgrade', name, CHART, '--reuse-values', '--set', 'podLabels.team=upgraded']);
    const [upgraded] = await list('statefulsets', '-l', `app.kubernetes.io/instance=${name}`);
    expect(upgraded.spec.template.metadata.labels.team).toBe('upgraded');
  }
});
