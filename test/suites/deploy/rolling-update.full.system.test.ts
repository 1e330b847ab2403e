/** Installs the chart on a real control plane, and runs its updater and its runbook. The test plays the kubelet. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../compat/releases.js';
import { commandOf, fencepost } from '../../support/processes/package.js';
import { ControlPlane, helm, NO_KUBERNETES } from '../../support/third-party/control-plane.js';
import { parseManifests } from '../../support/third-party/kubernetes.js';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import { loopbackNetwork } from '../../support/loopback.js';
import { until } from '../../support/until.js';

/** With `--reuse-values`, a cluster keeps the values of this commit's chart through every upgrade. */
const FIRST_CHART = 'c1168f4814b509097ed450d39c125de3ec410ecc';
const PODS = '/api/v1/namespaces/default/pods';
const SET = '/apis/apps/v1/namespaces/default/statefulsets/locks';
const BUDGET = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/locks';
const PATIENT = { limitMs: 90_000, everyMs: 100 };

interface Pod {
  metadata: { name: string; deletionTimestamp?: string };
  spec: { containers: [{ image: string }] };
}

interface Deployment {
  spec: {
    template: {
      spec: {
        serviceAccountName: string;
        containers: [{ args: string[]; readinessProbe: { exec: { command: string[] } } }];
      };
    };
  };
}

test('an update never takes a second member down', { timeout: 600_000 }, async (context) => {
  context.skip(NO_KUBERNETES !== undefined, NO_KUBERNETES);
  await using plane = await ControlPlane.start();
  // Without a kubelet, an evicted pod would be replaced at once. The budget knows pods only by name, so it could miss
  // that, and count the successor as evicted for two minutes. A finalizer keeps the pod until the budget has noticed.
  const finishStopping = async ({ metadata: { name, deletionTimestamp } }: Pod) => {
    if (deletionTimestamp === undefined) return;
    const { status } = await plane.call<{ status: { disruptedPods?: Record<string, string> } }>('GET', BUDGET);
    if (status.disruptedPods?.[name] === undefined)
      await plane.call('PATCH', `${PODS}/${name}`, { metadata: { finalizers: [] } });
  };
  const images = async () => {
    const { items } = await plane.call<{ items: Pod[] }>('GET', PODS);
    await Promise.all(items.map(finishStopping));
    return items.map(({ spec }) => spec.containers[0].image);
  };
  const untilImages = (...wanted: string[]) =>
    until(`the images ${wanted.join(' ')}`, async () => (await images()).join() === wanted.join(), PATIENT);
  const setReady = async (at: number, ready: boolean) => {
    await plane.call('PATCH', `${PODS}/locks-${at}`, { metadata: { finalizers: ['fencepost.test/kubelet'] } });
    // The pod has been ready for longer than minReadySeconds.
    const lastTransitionTime = new Date(Date.now() - 60_000).toISOString();
    const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime }];
    return plane.call('PATCH', `${PODS}/locks-${at}/status`, { status: { phase: 'Running', conditions } });
  };
  const install = (image: string) => {
    const values = `image=${image},cluster=shop,ipv6=true,accessSecret=access,backup.schedule=@hourly,backup.claim=backups`;
    helm('upgrade', '--install', 'locks', 'cluster/chart', '--kubeconfig', plane.kubeconfig, '--set', values);
  };

  install('one');
  await untilImages('one', 'one', 'one');

  const path = '/apis/apps/v1/namespaces/default/deployments/locks-updater';
  const { serviceAccountName, containers } = (await plane.call<Deployment>('GET', path)).spec.template.spec;
  const account = await plane.mount(serviceAccountName);
  const args = [...containers[0].args, '--service-account', account];
  const env = { KUBERNETES_SERVICE_HOST: '127.0.0.1', KUBERNETES_SERVICE_PORT: String(plane.port) };
  const updater = endWithTest(fencepost(args, { env }));
  const untilSaid = (line: string) => updater.until(`"${line}"`, () => updater.stdout.endsWith(`${line}\n`), PATIENT);
  const probeOf = async () => {
    const [{ readinessProbe }] = (await plane.call<Deployment>('GET', path)).spec.template.spec.containers;
    const probe = readinessProbe.exec.command
      .slice(1)
      .map((arg) => arg.replace(/\/var\/run\/.*serviceaccount/, account));
    return () => spawnSync(process.execPath, probe, { env }).status === 0;
  };
  const record = () => plane.call('GET', '/api/v1/namespaces/default/configmaps/locks-bootstrap');
  await untilSaid('to report an empty data directory at the port http');
  expect(await record()).not.toHaveProperty('data');
  const network = loopbackNetwork();
  const directories = [0, 1, 2].map((at) => String(at).repeat(32));
  // A leader of 0.8.0 gives no age of its evidence.
  let testedAt: number | undefined;
  const verdictsPage = () => {
    const evidenceAgeMs = testedAt === undefined ? undefined : performance.now() - testedAt;
    const verdicts = [0, 1, 2].map((at) => ({ node: `locks-${at}`, condition: 'working', reason: '', evidenceAgeMs }));
    return JSON.stringify({ verdicts });
  };
  const giveAddress = (at: number) => {
    const podIP = `${network}${at + 1}`;
    return plane.call('PATCH', `${PODS}/locks-${at}/status`, { status: { podIP, podIPs: [{ ip: podIP }] } });
  };
  for (const [at, directory] of directories.entries()) {
    const server = createServer(({ url }, response) => response.end(url === '/verdicts' ? verdictsPage() : directory));
    endWithTest(server.listen(7301, `${network}${at + 1}`));
    await giveAddress(at);
  }
  await untilSaid('waiting until all pods are available');
  const permit = { bootstrapped: 'true', directories: directories.join('\n') };
  expect(await record()).toHaveProperty('data', permit);
  for (const at of [0, 1, 2]) await setReady(at, true);
  await untilSaid('all pods are up to date');
  const firstProbe = await probeOf();
  expect(firstProbe()).toBe(true);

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

  expect(updater.stdout.match(/^evicted .*/gm)).toEqual([0, 2, 2, 0].map((at) => `evicted locks-${at}`));

  // Alerts compare the two revisions.
  const isRolledOut = async () => {
    const { status } = await plane.call<{ status: Record<string, unknown> }>('GET', SET);
    return status['currentRevision'] === status['updateRevision'] && status['currentReplicas'] === 3;
  };
  await giveAddress(0);
  testedAt = performance.now();
  install('three');
  const lastProbe = await probeOf();
  for (const at of [2, 1, 0]) {
    // The test that has allowed one eviction does not allow the next.
    const others = [0, 1, 2].filter((other) => other !== at).map((other) => `locks-${other}`);
    await untilSaid(`waiting for a new test of the disks and links of ${others.join(', ')}`);
    await sleep(3_000);
    expect((await images()).filter((image) => image === 'three')).toHaveLength(2 - at);
    testedAt = performance.now();
    await until(
      `the new locks-${at}`,
      async () => (await images()).filter((image) => image === 'three').length === 3 - at,
      PATIENT,
    );
    expect(await isRolledOut()).toBe(false);
    expect(lastProbe()).toBe(false);
    await setReady(at, true);
  }
  await until('the end of the rollout', isRolledOut, PATIENT);
  expect([firstProbe(), lastProbe()]).toEqual([false, true]);

  updater.signal('SIGTERM');
  expect(await updater.exited).toBe(0);
  install('four');
  expect(await record()).toHaveProperty('data', permit);
});

test('releases of earlier charts upgrade with their names and volumes', { timeout: 600_000 }, async (context) => {
  context.skip(NO_KUBERNETES !== undefined, NO_KUBERNETES);
  await using plane = await ControlPlane.start();
  const values = '--set=image=one,accessSecret=access,backup.schedule=@hourly,backup.claim=backups';
  for (const commit of [FIRST_CHART, LAST_RELEASE.commit]) {
    const old = temporaryFolder();
    execFileSync('tar', ['-xC', old], { input: execFileSync('git', ['archive', `${commit}:cluster/chart`]) });
    for (const [at, flag] of [`${values},cluster=production`, '--reuse-values'].entries()) {
      const name = `locks-${commit.slice(0, 7)}-${at}`;
      const upgrade = (chart: string, ...flags: string[]) =>
        helm('upgrade', '--install', name, chart, '--kubeconfig', plane.kubeconfig, ...flags);
      const read = () =>
        plane.call<{ metadata: { uid: string }; spec: { volumeClaimTemplates: unknown } }>(
          'GET',
          SET.replace('locks', name),
        );
      upgrade(old, values);
      const { metadata, spec } = await read();
      expect(() => upgrade('cluster/chart', flag, '--set=fullnameOverride=other')).toThrow(
        `set fullnameOverride=${name}`,
      );
      expect(() => upgrade('cluster/chart', flag, '--set=storage.size=20Gi')).toThrow('--cascade=orphan');
      expect(() => upgrade('cluster/chart', flag, '--set=cluster=other')).toThrow('set cluster=production');
      upgrade('cluster/chart', flag);
      const upgraded = await read();
      expect(upgraded).toMatchObject({
        metadata: { uid: metadata.uid },
        spec: { volumeClaimTemplates: spec.volumeClaimTemplates },
      });
      expect(upgraded).toHaveProperty('spec.template.spec.securityContext.fsGroup', 65532);
      expect(JSON.stringify(upgraded)).not.toContain('FENCEPOST_FORM');
      expect(() => upgrade('cluster/chart', flag, '--set=nameOverride=other')).toThrow('would start an empty cluster');
    }
  }
});

/** Stands in for kubectl and the kubelet. It saves each pod, and runs its commands in the folder of its only claim. */
const KUBECTL = String.raw`
fencepost() { node "$main" "$@"; }
kubectl() {
  case $1 in
    create) echo --- >> pods.yaml; claim=$(tee -a pods.yaml | sed -n 's/.*claimName: \([^ ]*\).*/\1/p') ;;
    exec) (while [ "$1" != -- ]; do shift; done; shift; cd "$claim" && "$@") ;;
  esac
}
`;

test(
  'the restore runbook works with restricted pods that mount one claim each',
  { timeout: 600_000 },
  async (context) => {
    context.skip(NO_KUBERNETES !== undefined, NO_KUBERNETES);
    const cwd = temporaryFolder();
    const claims = [0, 1, 2].map((at) => join(cwd, `data-fencepost-${at}`));
    for (const claim of claims) mkdirSync(join(claim, 'data/old'), { recursive: true });
    cpSync('test/server/storage/backup/fixtures', join(cwd, 'backups'), { recursive: true });
    const runbook = readFileSync('docs/operations/kubernetes.md', 'utf8').split('\n## Restore')[1] ?? '';
    const steps = [...runbook.matchAll(/```sh\n(.*?)```/gs)].map(([, code = '']) => code.replace(/^ {3}/gm, ''));
    const given = {
      main: commandOf(),
      image: 'one',
      backup: 'format-1.backup',
      freeze: '62s',
      floor: `${Date.now()}000`,
    };
    const said = execFileSync('sh', ['-ec', KUBECTL + steps.join('')], { cwd, env: { ...process.env, ...given } });
    expect(String(said).match(/^restored fencepost-\d$/gm)).toHaveLength(3);
    for (const claim of claims)
      expect(readdirSync(claim)).toEqual(['data', expect.stringMatching(/^data\.\d+$/), 'restore.backup']);

    await using plane = await ControlPlane.start();
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    await plane.call('PATCH', '/api/v1/namespaces/default', { metadata: { labels } });
    const admit = (pod: object) => plane.call('POST', `${PODS}?dryRun=All&fieldValidation=Strict`, pod);
    const lax = { metadata: { name: 'lax' }, spec: { containers: [{ name: 'lax', image: 'one' }] } };
    await until(
      'the security level',
      async () => JSON.stringify(await admit(lax).catch(String)).includes('violates PodSecurity'),
      PATIENT,
    );
    for (const pod of parseManifests(readFileSync(join(cwd, 'pods.yaml'), 'utf8'))) await admit(pod);

    const release = ['locks', 'cluster/chart', '--kubeconfig', plane.kubeconfig];
    helm('install', ...release, '--set', 'image=one,cluster=shop,accessSecret=access,form=false');
    await plane.call('PATCH', `${SET}/scale?fieldManager=kubectl`, { spec: { replicas: 0 } });
    const flags = /`helm upgrade fencepost cluster\/chart (.*?)`/.exec(runbook)?.[1] ?? '';
    helm('upgrade', ...release, ...flags.split(' '));
    expect(await plane.call('GET', SET)).toHaveProperty('spec.replicas', 3);
    await until(
      'the members',
      async () => (await plane.call<{ items: Pod[] }>('GET', PODS)).items.length === 3,
      PATIENT,
    );
  },
);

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
