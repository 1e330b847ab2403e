/** Runs the chart in real pods. Each step builds on the one before. docs/testing/README.md#real-pods has the command. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { writeCertificates } from '../../../../src/cli/cert/folder.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { until } from '../../../support/until.js';
import { Namespace, required } from './namespace.js';

const space = new Namespace();
const image = required('KUBE_TEST_IMAGE');
const certs = temporaryFolder(afterAll);

const MEMBERS = ['locks-0', 'locks-1', 'locks-2'];
const PATIENT = { limitMs: 600_000, everyMs: 3_000 };
const TIMEOUT = '--timeout=14m';

const upgrade = (...flags: string[]) => space.helm('upgrade', 'locks', 'cluster/chart', '--reuse-values', ...flags);
const field = (object: string, path: string) => space.kubectl('get', object, `--output=jsonpath={${path}}`);
const ofMembers = (path: string) => Promise.all(MEMBERS.map((pod) => field(`pod/${pod}`, path)));
const READY = '.status.conditions[?(@.type=="Ready")].status';
const fencepost = (...args: string[]) => space.kubectl('exec', 'admin', '--', 'fencepost', ...args, '--timeout=2m');
const status = async () => JSON.parse(await fencepost('status', '--json')) as { leader: string; incarnation: string };

function untilReady() {
  const isReady = async () => (await ofMembers(READY).catch(() => [''])).every((each) => each === 'True');
  return until('three ready members', isReady, PATIENT);
}

function untilLogged(pod: string, pattern: RegExp) {
  const find = async () => pattern.exec(await space.kubectl('logs', pod).catch(() => ''))?.[0];
  return until(`${String(pattern)} in the log of ${pod}`, find, PATIENT);
}

/** Waits for further grants. The worker exits at any violation, so they also show that there was none. */
async function expectProgress() {
  const grants = async () => {
    const log = await space.kubectl('logs', 'worker');
    expect(await field('pod/worker', '.status.phase'), log.slice(-2_000)).toBe('Running');
    return log.match(/^granted/gm)?.length ?? 0;
  };
  const before = await grants();
  await until('five more grants', async () => (await grants()) >= before + 5, PATIENT);
}

/** Starts a pod that runs `script` with the certificate of its name. `volume` appears as /mnt. */
async function startClient(name: string, script: string, volume: object = { emptyDir: {} }, moreEnv = {}) {
  const env = {
    FENCEPOST_ENDPOINTS: MEMBERS.map((pod) => `${pod}.locks:7101`).join(),
    FENCEPOST_CA_FILE: '/tls/ca.pem',
    FENCEPOST_CERT_FILE: '/tls/client.pem',
    FENCEPOST_KEY_FILE: '/tls/client-key.pem',
    ...moreEnv,
  };
  const container = {
    name,
    image,
    workingDir: '/opt/fencepost',
    command: ['node', '--input-type=module', '--eval', script],
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    resources: { requests: { cpu: '50m' }, limits: { memory: '384Mi' } },
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
    volumeMounts: ['tls', 'mnt'].map((name) => ({ name, mountPath: `/${name}` })),
  };
  await space.create('Pod', name, {
    restartPolicy: 'Never',
    activeDeadlineSeconds: 3_600,
    terminationGracePeriodSeconds: 1,
    securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
    containers: [container],
    volumes: [
      { name: 'tls', secret: { secretName: name } },
      { name: 'mnt', ...volume },
    ],
  });
  await space.kubectl('wait', `pod/${name}`, '--for=condition=Ready', TIMEOUT);
}
const IDLE = 'setInterval(() => {}, 60_000)';

async function loseVolumes(...pods: string[]) {
  // A claim stays until its pod is gone.
  await space.kubectl('delete', 'pvc', ...pods.map((pod) => `data-${pod}`), '--wait=false');
  await space.kubectl('delete', 'pod', ...pods);
}

/** Uses the manual's issuer. The worker's certificate gets no role, so only its service account can take a lease. */
async function accessFile() {
  const [, example = ''] = /```json\n(.*?)```/s.exec(readFileSync('docs/operations/kubernetes.md', 'utf8')) ?? [];
  const { issuers } = JSON.parse(example) as { issuers: [object] };
  const { issuer } = JSON.parse(await space.kubectl('get', '--raw', '/.well-known/openid-configuration')) as {
    issuer: string;
  };
  const principals = [
    { subject: 'CN=admin', operator: true },
    { subject: 'CN=locks-backup', backup: true },
    { subject: 'CN=locks-test', holder: ['helm-test/'] },
    { subject: `jwt:k8s:system:serviceaccount:${space.name}:default`, holder: ['load/'] },
  ];
  return JSON.stringify({ issuers: [{ ...issuers[0], issuer }], principals });
}

beforeAll(async () => {
  await space.kubectl('create', 'namespace', space.name);
  return () => space.kubectl('delete', 'namespace', space.name);
});

beforeEach(({ onTestFailed }) => {
  onTestFailed(async () => {
    console.log(await space.describe());
  });
});

it('installs under the restricted security level and a quota', async () => {
  await space.kubectl('label', 'namespace', space.name, 'pod-security.kubernetes.io/enforce=restricted');
  await space.create('ResourceQuota', 'quota', { hard: { cpu: '4', memory: '8Gi', 'limits.memory': '8Gi' } });
  const clients = ['admin', 'worker', 'reader', 'locks-backup', 'locks-test'];
  await writeCertificates(
    certs,
    MEMBERS.map((name) => ({ name, hosts: [`${name}.locks`] })),
    clients,
  );
  for (const name of [...MEMBERS, ...clients])
    await space.kubectl('create', 'secret', 'generic', name, '--from-file', join(certs, name));
  await space.kubectl('create', 'secret', 'generic', 'access', `--from-literal=access.json=${await accessFile()}`);
  const file = process.env['KUBE_TEST_VALUES'];
  const values = [
    `--set=image=${image},cpu=100m,memoryMiB=512,storage.size=1Gi`,
    '--set=cluster=shop,accessSecret=access,serviceAccount.create=true,serviceAccount.automount=true',
    ...(file === undefined ? [] : ['--values', file]),
  ];
  await space.helm('install', 'locks', 'cluster/chart', ...values, '--wait', TIMEOUT);
  expect(await ofMembers(READY)).toEqual(['True', 'True', 'True']);
  expect(await field('configmap/locks-bootstrap', '.data.bootstrapped')).toBe('true');
});

it('takes a lease in helm test', async () => {
  expect(await space.helm('test', 'locks', '--logs', TIMEOUT)).toMatch(/held token \d+/);
});

it('grants to a worker with a projected service-account token', async () => {
  const script = readFileSync(join(import.meta.dirname, 'worker.mjs'), 'utf8');
  const sources = [{ serviceAccountToken: { audience: 'fencepost', expirationSeconds: 3_600, path: 'token' } }];
  await startClient('worker', script, { projected: { sources } }, { FENCEPOST_BEARER_TOKEN_FILE: '/mnt/token' });
  await expectProgress();
});

it("keeps leases when the leader's pod is deleted under load", async () => {
  await startClient('admin', IDLE);
  await space.kubectl('delete', 'pod', (await status()).leader);
  await expectProgress();
  await untilReady();
});

it('has updated every member when helm upgrade --wait returns', async () => {
  await upgrade('--set=podAnnotations.update=second', '--wait', TIMEOUT);
  expect(await ofMembers('.metadata.annotations.update')).toEqual(['second', 'second', 'second']);
  await expectProgress();
});

it('fails an upgrade that breaks a member, spares the others, and rolls back', async () => {
  const before = await ofMembers('.metadata.uid');
  await expect(upgrade('--set=env.FENCEPOST_LOG_LEVEL=loud', '--wait', '--timeout=1m')).rejects.toThrow(/deadline/);
  await untilLogged('locks-2', /loud/);
  await space.helm('rollback', 'locks', '--wait', TIMEOUT);
  expect(await field('pod/locks-2', READY)).toBe('True');
  expect((await ofMembers('.metadata.uid')).slice(0, 2)).toEqual(before.slice(0, 2));
  await expectProgress();
});

it('saves a valid backup', async () => {
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  await space.create('PersistentVolumeClaim', 'backups', claim);
  await upgrade('--set=backup.schedule=@yearly,backup.claim=backups');
  await space.kubectl('create', 'job', 'locks-backup-now', '--from=cronjob/locks-backup');
  await space.kubectl('wait', 'job/locks-backup-now', '--for=condition=Complete', TIMEOUT);
  await startClient('reader', IDLE, { persistentVolumeClaim: { claimName: 'backups' } });
  const run = (...command: string[]) => space.kubectl('exec', 'reader', '--', ...command);
  const file = await run('node', '--print', 'fs.readdirSync("/mnt").find((file) => file.endsWith(".backup"))');
  const backup: unknown = JSON.parse(await run('fencepost', 'snapshot', 'inspect', `/mnt/${file}`, '--json'));
  expect(backup).toHaveProperty('incarnation', (await status()).incarnation);
});

it('takes a new storage size without a restart', async () => {
  const before = await ofMembers('.metadata.uid');
  await space.kubectl('delete', 'statefulset', 'locks', '--cascade=orphan');
  await upgrade('--set=storage.size=2Gi', '--wait', TIMEOUT);
  await space.kubectl('wait', 'statefulset/locks', '--for=jsonpath={.status.updatedReplicas}=3', TIMEOUT);
  expect(await ofMembers('.metadata.uid')).toEqual(before);
});

it('a member that has lost its volume repairs itself', async () => {
  await loseVolumes('locks-1');
  await untilLogged('locks-1', /data directory repaired/);
  expect(await field('pvc/data-locks-1', '.spec.resources.requests.storage')).toBe('2Gi');
  await untilReady();
  await expectProgress();
});

it('grants nothing after the loss of all volumes, and then bootstraps with a grant freeze', async () => {
  await space.kubectl('delete', 'pod', 'worker');
  await loseVolumes(...MEMBERS);
  for (const pod of MEMBERS) await untilLogged(pod, /old holders may still run/);
  expect(await ofMembers(READY)).toEqual(['False', 'False', 'False']);

  await upgrade('--set=env.FENCEPOST_HOLD_MS=1h');
  await space.kubectl('delete', 'pod', ...MEMBERS);
  for (const pod of MEMBERS) {
    await untilLogged(pod, /old holders may still run/);
    await space.kubectl('exec', pod, '--', 'fencepost', 'allow-bootstrap');
  }
  await untilReady();
  await expect(fencepost('acquire', 'load/held')).rejects.toThrow(/holding back grants/);
});
