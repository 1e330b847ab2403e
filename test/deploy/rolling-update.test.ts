/** Installs the chart on a real control plane, and runs its updater. The test plays the kubelet. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { ControlPlane, helm, NO_KUBERNETES } from '../servers/control-plane.js';
import { parseManifests } from '../servers/kubernetes.js';
import { until } from '../support/until.js';

const PODS = '/api/v1/namespaces/default/pods';
const PATIENT = { limitMs: 90_000, everyMs: 100 };

interface Pod {
  metadata: { name: string };
  spec: { containers: [{ image: string }] };
}

interface Deployment {
  spec: { template: { spec: { serviceAccountName: string; containers: [{ args: string[] }] } } };
}

test('an update never takes a second member down', { timeout: 600_000 }, async (context) => {
  context.skip(NO_KUBERNETES !== undefined, NO_KUBERNETES);
  await using plane = await ControlPlane.start();
  const images = async () =>
    (await plane.call<{ items: Pod[] }>('GET', PODS)).items.map(({ spec }) => spec.containers[0].image);
  const untilImages = (...wanted: string[]) =>
    until(`the images ${wanted.join(' ')}`, async () => (await images()).join() === wanted.join(), PATIENT);
  const setReady = (at: number, ready: boolean) => {
    // The pod has been ready for longer than minReadySeconds.
    const lastTransitionTime = new Date(Date.now() - 60_000).toISOString();
    const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime }];
    return plane.call('PATCH', `${PODS}/locks-${at}/status`, { status: { phase: 'Running', conditions } });
  };
  const install = (image: string) => {
    const values = `image=${image},ipv6=true,accessSecret=access,backup.schedule=@hourly,backup.claim=backups`;
    helm('upgrade', '--install', 'locks', 'cluster/chart', '--kubeconfig', plane.kubeconfig, '--set', values);
  };

  install('one');
  await untilImages('one', 'one', 'one');
  for (const at of [0, 1, 2]) await setReady(at, true);

  const path = '/apis/apps/v1/namespaces/default/deployments/locks-updater';
  const { serviceAccountName, containers } = (await plane.call<Deployment>('GET', path)).spec.template.spec;
  const args = [...containers[0].args, '--service-account', await plane.mount(serviceAccountName)];
  const env = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(plane.port) };
  const updater = spawn(process.execPath, ['dist/cli/main.js', ...args], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void updater.kill('SIGKILL'));
  let log = '';
  updater.stdout.on('data', (data: Buffer) => (log += data.toString()));
  const untilSaid = (line: string) => until(`"${line}" in the updater's log`, () => log.endsWith(`${line}\n`), PATIENT);
  await untilSaid('all pods are up to date');

  // The StatefulSet controller's own rolling update would stop locks-2 here. The outdated pod is replaced first instead.
  await setReady(0, false);
  install('two');
  await untilImages('two', 'one', 'one');
  await untilSaid('waiting until all pods are available');
  expect(await images()).toEqual(['two', 'one', 'one']);

  await setReady(0, true);
  await untilImages('two', 'one', 'two');
  await untilSaid('waiting until all pods are available');
  // The budget also keeps a node drain from taking a second member.
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'locks-1' } };
  await expect(plane.call('POST', `${PODS}/locks-1/eviction`, eviction)).rejects.toThrow('disruption budget');

  // The new image never becomes ready on locks-2, and the operator goes back.
  await setReady(2, false);
  install('one');
  await untilImages('two', 'one', 'one');
  await untilSaid('waiting until all pods are available');
  await setReady(2, true);
  await untilImages('one', 'one', 'one');
  await setReady(0, true);
  await untilSaid('all pods are up to date');

  expect(log.match(/^evicted .*/gm)).toEqual([0, 2, 2, 0].map((at) => `evicted locks-${at}`));
  updater.kill('SIGTERM');
  expect(await once(updater, 'exit')).toEqual([0, null]);
});

test("the manifest applies over the first release's StatefulSet", { timeout: 600_000 }, async (context) => {
  context.skip(NO_KUBERNETES !== undefined, NO_KUBERNETES);
  await using plane = await ControlPlane.start();
  const sets = '/apis/apps/v1/namespaces/default/statefulsets';
  const manifest = readFileSync('cluster/kubernetes/stateful-set.yaml', 'utf8');
  // The first release named no strategy, so the API server filled in the default one with its parameters.
  await plane.call('POST', sets, parseManifests(manifest.replace(/^ *updateStrategy: .*\n/m, ''))[0]);
  // Like this patch, `kubectl apply` keeps the fields that no manifest has named.
  const applied = await plane.call('PATCH', `${sets}/fencepost`, parseManifests(manifest)[0]);
  expect(applied).toHaveProperty('spec.updateStrategy', { type: 'OnDelete' });
});
