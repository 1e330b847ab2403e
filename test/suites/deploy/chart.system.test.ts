/** Renders the Helm chart with different values, and checks the result as Kubernetes and a node would read it. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { writeCertificates } from '../../../src/cli/cert/folder.js';
import { loadConfig } from '../../../src/server/config/load.js';
import { helm, NO_KUBERNETES } from '../../support/third-party/control-plane.js';
import { checkSchema, type Manifest, NO_SCHEMAS, parseManifests } from '../../support/third-party/kubernetes.js';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import { FULL_TAG } from '../../support/gate.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { probe } from '../../support/processes/http.js';
import { fencepost } from '../../support/processes/package.js';
import { until } from '../../support/until.js';

interface Container {
  command: string[];
  env: { name: string; value?: string }[];
}
interface Template {
  template: { spec: { containers: [Container] } };
}
type Rendered = Manifest & { metadata: { name: string }; spec: Template & { jobTemplate: { spec: Template } } };

const AS_ADMIN = '--cert-file admin/client.pem --key-file admin/client-key.pem';
const REQUIRED = { cluster: 'orders', accessSecret: 'access' };
const NO_ACCESS_RULES = { accessSecret: '', insecure: true };
const ISSUERS = { issuerRef: { name: 'peers' }, clientIssuerRef: { name: 'clients' } };
const BACKUP = { schedule: '17 * * * *', claim: 'backups', keep: 2 };

function render(values: object, ...flags: string[]) {
  const file = join(temporaryFolder(), 'values.json');
  writeFileSync(file, JSON.stringify({ ...REQUIRED, ...values }));
  const all = parseManifests(
    helm('template', 'locks', 'cluster/chart', '-n', 'shop', '-f', file, ...flags),
  ) as Rendered[];
  const one = (kind: string) => all.find((each) => each.kind === kind) ?? expect.fail(`no ${kind}`);
  return { all, one };
}

function environmentOf({ spec }: Rendered): Record<string, string> {
  const referenced: Record<string, string> = { FENCEPOST_NODE_ID: 'locks-4' };
  return Object.fromEntries(
    spec.template.spec.containers[0].env.map(({ name, value }) => [name, value ?? referenced[name] ?? '']),
  );
}

/** Runs the members as plain processes. They have the chart's settings, but their own names, addresses and folders. */
async function members() {
  const secrets = temporaryFolder();
  const environment: Record<string, Record<string, string>> = {};
  const cluster = endWithTest(await ProcessCluster.create({ environment }));
  const hosts = cluster.nodes.map(({ name }) => ({ name, hosts: ['127.0.0.1'] as const }));
  await writeCertificates(secrets, hosts, ['admin']);
  const env = { FENCEPOST_ENDPOINTS: cluster.endpoints.join(), FENCEPOST_CA_FILE: 'admin/ca.pem' };
  const run = (line: string) => fencepost(line.split(' '), { cwd: secrets, env }).result();
  /** Sets what the members get at their next start. */
  const upgrade = (values: object) => {
    const settings = Object.entries(environmentOf(render(values).one('StatefulSet'))).filter(
      ([variable]) => !/_(NODE_ID|MEMBERS|DATA_DIR|ADDRESS)$/.test(variable),
    );
    for (const { name } of cluster.nodes) {
      const expand = (value: string) => value.replace('/etc/fencepost', secrets).replace('$(FENCEPOST_NODE_ID)', name);
      environment[name] = Object.fromEntries(settings.map(([variable, value]) => [variable, expand(value)]));
    }
  };
  const untilReady = (nodes = cluster.nodes) => {
    const areReady = async () =>
      (await Promise.all(nodes.map((node) => probe(node, '/readyz/voter')))).every((page) => page.startsWith('200'));
    return until('ready members', areReady, { more: () => cluster.logs() });
  };
  const startEmpty = async () => {
    await cluster.kill(...cluster.nodes);
    for (const node of cluster.nodes) await cluster.wipe(node);
    for (const node of cluster.nodes) cluster.start(node);
  };
  /** Restarts one member at a time, as the updater does. */
  const update = async (afterEach?: () => Promise<void>) => {
    for (const node of cluster.nodes) {
      cluster.signal(node, 'SIGTERM');
      await node.exited;
      cluster.start(node);
      await untilReady();
      await afterEach?.();
    }
  };
  return { cluster, secrets, run, upgrade, untilReady, startEmpty, update };
}

beforeEach((context) => {
  const missing = NO_KUBERNETES ?? NO_SCHEMAS;
  context.skip(missing !== undefined, missing);
});

it('passes helm lint', () => {
  helm('lint', '--strict', 'cluster/chart', '--set=cluster=orders,accessSecret=access');
});

it('gives a node settings that it accepts, and a heap within the memory limit', () => {
  const env = { FENCEPOST_DISK_FLOOR_BYTES: 2_000_000_000, FENCEPOST_AUDIT_GRANTS: true, FENCEPOST_LOG_LEVEL: 'warn' };
  const tls = { requireClientCertificates: false };
  const { one } = render({
    cluster: '007',
    replicas: 5,
    ipv6: true,
    memoryMiB: 8_192,
    accessSecret: 'roles',
    env,
    tls,
  });
  const environment = environmentOf(one('StatefulSet'));
  const config = loadConfig({ file: undefined, environment, flags: {} });
  expect(config).toMatchObject({
    cluster: '007',
    clientAddress: '[::]:7101',
    peerAddress: '[::]:7201',
    httpAddress: '[::]:7301',
    apiAddress: '[::]:7401',
    clientCaFile: '',
    accessFile: '/etc/fencepost/access/access.json',
    diskFloorBytes: 2_000_000_000,
    auditGrants: true,
    bootstrapPermitFile: '/etc/fencepost/bootstrap/directories',
    logLevel: 'warn',
  });
  expect(config.members.at(-1)).toEqual({ nodeId: 'locks-4', peerAddress: 'locks-4.locks:7201' });
  expect(environment['NODE_OPTIONS']).toBe('--max-old-space-size=5734');
  expect(one('StatefulSet')).toHaveProperty('spec.template.spec.containers.0.resources.limits.memory', '8192Mi');
});

it('gives a node settings that it accepts without access rules, if insecure is set', () => {
  const environment = environmentOf(render({ ...NO_ACCESS_RULES, replicas: 5 }).one('StatefulSet'));
  expect(loadConfig({ file: undefined, environment, flags: {} })).toMatchObject({ accessFile: '', insecure: true });
});

it('sets a variable once if both the chart and env name it', () => {
  const env = {
    NODE_OPTIONS: '--title=a,b',
    FENCEPOST_MEMBERS: 'a=a:1',
    FENCEPOST_PEER_KEY_FILE: 'key',
  };
  const set = render({ env }).one('StatefulSet');
  const defaults = environmentOf(render({}).one('StatefulSet'));
  expect(environmentOf(set)).toEqual({ ...defaults, ...env, NODE_OPTIONS: '--max-old-space-size=1433 --title=a,b' });
  expect(set.spec.template.spec.containers[0].env).toHaveLength(Object.keys(defaults).length);
});

it('can turn the API port off', () => {
  const { all, one } = render({ api: false });
  expect(environmentOf(one('StatefulSet'))['FENCEPOST_API_ADDRESS']).toBe('none');
  expect(JSON.stringify(all)).not.toContain('7401');
});

it('asks cert-manager for a certificate for each secret that a pod mounts', () => {
  const { all, one } = render({
    ...NO_ACCESS_RULES,
    tls: ISSUERS,
    backup: BACKUP,
  });
  const certificates = all.filter(({ kind }) => kind === 'Certificate');
  const secrets = (of: unknown) =>
    [...new Set(JSON.stringify(of).match(/(?<="secretName":"|"name":")locks-(\d|backup|test)[^"]*/g))].sort();
  expect(secrets(certificates.map(({ spec }) => spec))).toEqual(
    secrets([one('StatefulSet'), one('CronJob'), one('Pod')].map(({ spec }) => spec)),
  );
  expect(certificates.find(({ metadata }) => metadata.name === 'locks-1')?.spec).toMatchObject({
    dnsNames: ['locks-1.locks', 'locks'].flatMap((host) =>
      ['', '.shop', '.shop.svc', '.shop.svc.cluster.local'].map((suffix) => host + suffix),
    ),
    uris: ['fencepost://node/locks-1'],
  });
  for (const manifest of all) if (manifest.kind !== 'Certificate') checkSchema(manifest);
});

it('ships its copy of the alert rules', () => {
  const { spec } = render({ monitoring: { prometheusRule: true } }).one('PrometheusRule');
  expect([spec]).toEqual(parseManifests(readFileSync('cluster/chart/alerts.yml', 'utf8')));
});

it('passes the alert rules and the dashboard on unchanged', () => {
  const [rules, dashboard] = ['cluster/monitoring/alerts.yml', 'cluster/monitoring/dashboard.json'];
  const files = `--set-file=monitoring.rules=${rules},monitoring.dashboard=${dashboard}`;
  const { all, one } = render({ monitoring: { podMonitor: true, labels: { release: 'metrics' } } }, files);
  expect([one('PrometheusRule').spec]).toEqual(parseManifests(readFileSync(rules, 'utf8')));
  expect(all.find(({ metadata }) => metadata.name === 'locks-dashboard')).toHaveProperty(
    ['data', 'fencepost.json'],
    readFileSync(dashboard, 'utf8'),
  );
  expect(one('PodMonitor')).toMatchObject({
    metadata: { labels: { release: 'metrics' } },
    spec: { selector: { matchLabels: { 'app.kubernetes.io/name': 'locks' } } },
  });
});

it('deletes only the oldest backups of its own release', () => {
  const [, ...args] = render({ backup: BACKUP }).one('CronJob').spec.jobTemplate.spec.template.spec.containers[0]
    .command;
  const folder = temporaryFolder();
  const files = [
    'notes.txt',
    'other-backup-1.backup',
    'locks-backup-9.backup',
    'locks-backup-10.backup',
    'locks-backup-11.backup',
  ];
  for (const [at, file] of files.entries()) {
    writeFileSync(join(folder, file), '');
    utimesSync(join(folder, file), at, at);
  }
  execFileSync(process.execPath, args, { cwd: folder });
  expect(readdirSync(folder)).toEqual(files.filter((file) => file !== 'locks-backup-9.backup').sort());
});

it('gives the backup a bearer token only if the nodes cannot identify it by its certificate', () => {
  const job = (values: object) => JSON.stringify(render({ backup: BACKUP, ...values }).one('CronJob'));
  const tls = { requireClientCertificates: false };
  expect(job({ accessSecret: 'roles', tls })).toContain('"secretKeyRef":{"name":"locks-backup-token","key":"token"}');
  expect(job({ accessSecret: 'roles' }) + job({ ...NO_ACCESS_RULES, tls })).not.toContain('token');
});

it('keeps the issuer of clients away from the peer port', () => {
  const { all, one } = render({ tls: ISSUERS, backup: BACKUP });
  const certificate = (name: string) =>
    all.find(({ kind, metadata }) => kind === 'Certificate' && metadata.name === name);
  expect(certificate('locks-0')).toHaveProperty('spec.issuerRef.name', 'peers');
  for (const name of ['locks-0-server', 'locks-backup', 'locks-test'])
    expect(certificate(name)?.spec).toMatchObject({ secretName: name, issuerRef: { name: 'clients' } });
  const source = (name: string, ...paths: string[]) => ({
    secret: { name, items: ['ca.crt', 'tls.crt', 'tls.key'].map((key, at) => ({ key, path: paths[at] })) },
  });
  expect(one('StatefulSet')).toHaveProperty('spec.template.spec.volumes.0.projected.sources', [
    source('locks-0-server', 'ca.pem', 'server.pem', 'server-key.pem'),
    source('locks-0', 'peer-ca.pem', 'peer.pem', 'peer-key.pem'),
  ]);
});

it.each([
  ['fullnameOverride=locks', 'locks'],
  ['nameOverride=locks', 'shop-locks'],
])('as a dependency with %s, names nothing after the bare release', (override, name) => {
  const parent = temporaryFolder();
  cpSync('cluster/chart', join(parent, 'charts/fencepost'), { recursive: true });
  const dependencies = [{ name: 'fencepost', version: '*', condition: 'fencepost.enabled' }];
  writeFileSync(
    join(parent, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name: 'app', version: '1.0.0', dependencies }),
  );
  const values = [
    override,
    'enabled=true',
    'cluster=orders',
    'accessSecret=access',
    'backup.schedule=@daily',
    'backup.claim=b',
    'tls.issuerRef.name=peers',
    'tls.clientIssuerRef.name=clients',
    'monitoring.podMonitor=true',
  ];
  const text = helm('template', 'shop', parent, ...values.map((value) => `--set=fencepost.${value}`));
  expect(text).toContain(`${name}-0=${name}-0.${name}:7201`);
  expect(text.replaceAll(name, '').replaceAll('instance: shop', '')).not.toContain('shop');
});

it("applies Helm's conventional values", () => {
  const podSecurityContext = { runAsNonRoot: true };
  const securityContext = { allowPrivilegeEscalation: false };
  const spread = [{ topologyKey: 'rack', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }];
  const { all, one } = render({
    backup: BACKUP,
    commonLabels: { team: 'a' },
    podLabels: { tier: 'b', 'app.kubernetes.io/name': 'ignored' },
    podAnnotations: { note: 'c' },
    priorityClassName: 'high',
    imagePullPolicy: 'Always',
    podSecurityContext,
    securityContext,
    topologySpreadConstraints: spread,
    extraVolumes: [{ name: 'extra', emptyDir: {} }],
    extraVolumeMounts: [{ name: 'extra', mountPath: '/extra' }],
    serviceAccount: { create: true, automount: true },
    resources: { limits: { memory: '1.5Gi' } },
  });
  for (const manifest of all) {
    checkSchema(manifest);
    expect(manifest).toHaveProperty('metadata.labels.team', 'a');
  }
  const member = one('StatefulSet').spec.template;
  for (const pod of [
    member,
    one('Deployment').spec.template,
    one('CronJob').spec.jobTemplate.spec.template,
    one('Pod'),
  ]) {
    expect(pod).toMatchObject({
      metadata: { labels: { team: 'a', tier: 'b' } },
      spec: { priorityClassName: 'high', containers: [{ imagePullPolicy: 'Always' }] },
    });
    expect(pod).toHaveProperty('spec.securityContext', podSecurityContext);
    expect(pod).toHaveProperty('spec.containers.0.securityContext', securityContext);
  }
  expect(member).toMatchObject({
    metadata: { labels: { 'app.kubernetes.io/name': 'locks' }, annotations: { note: 'c' } },
    spec: {
      serviceAccountName: 'locks',
      automountServiceAccountToken: true,
      topologySpreadConstraints: spread,
      containers: [{ resources: { requests: { cpu: '1', memory: '1.5Gi' } } }],
    },
  });
  expect(member).toHaveProperty('spec.volumes.4.name', 'extra');
  expect(member).toHaveProperty('spec.containers.0.volumeMounts.5.mountPath', '/extra');
  expect(environmentOf(one('StatefulSet'))['NODE_OPTIONS']).toBe('--max-old-space-size=1075');
});

it('keeps the members on different machines unless podAntiAffinity is given', () => {
  const pod = (affinity: object) => render({ affinity }).one('StatefulSet').spec.template.spec;
  expect(pod({ nodeAffinity: {} })).toHaveProperty(
    'affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution',
  );
  expect(pod({ podAntiAffinity: {} })).toHaveProperty('affinity', { podAntiAffinity: {} });
});

it('gives both containers of a backup the resources that a quota demands', () => {
  const resources = { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '2048Mi' } };
  const { spec } = render({ backup: BACKUP }).one('CronJob').spec.jobTemplate.spec.template;
  expect(spec).toMatchObject({ initContainers: [{ resources }], containers: [{ resources }] });
});

it('replaces the updater, for which Helm waits, whenever the members change', () => {
  const updater = (values: object) => render(values).one('Deployment').spec.template;
  expect(updater({ accessSecret: 'roles' })).not.toEqual(updater({}));
  expect(updater({ backup: BACKUP })).toEqual(updater({}));
});

it.each([
  [{ fullnameOverride: 'Locks' }, /fullnameOverride/],
  [{ nameOverride: 'a'.repeat(40) }, /more than 45 characters/],
  [{ resources: { limits: { memory: '256Mi' } } }, /at least 512Mi/],
  [{ tls: { clientIssuerRef: { name: 'ca' } } }, /needs tls.issuerRef/],
  [{ tls: { issuerRef: { name: 'ca' } } }, /needs tls.clientIssuerRef/],
  [{ tls: { issuerRef: { name: 'ca' }, clientIssuerRef: { name: 'ca', kind: 'Issuer' } } }, /with another CA/],
  [{ cluster: '' }, /set cluster to a name/],
  [{ accessSecret: '' }, /need access rules/],
  [{ env: { FENCEPOST_FORM: 'true' } }, /FENCEPOST_FORM is no longer a setting/],
  [{ replica: 5 }, /replica/],
  [{ replicas: 2 }, /replicas/],
  [{ memoryMiB: '2Gi' }, /memoryMiB/],
  [{ backup: { schedule: '@daily' } }, /needs backup.claim/],
])('rejects the values %j', (values, says) => {
  expect(() => render(values)).toThrow(says);
});

it("keeps the operator's access by a bearer token when client certificates end", { tags: [FULL_TAG] }, async () => {
  const { cluster, secrets, run, upgrade, untilReady, startEmpty, update } = await members();
  const created = await run('token create ops --operator --out ops.token');
  const [hash] = /sha256:\w+/.exec(created.stdout) ?? expect.unreachable(created.stderr);
  const principals = [
    { subject: 'CN=admin', operator: true },
    { name: 'ops', tokenHashes: [hash], operator: true },
  ];
  mkdirSync(join(secrets, 'access'));
  writeFileSync(join(secrets, 'access/access.json'), JSON.stringify({ principals }));
  upgrade({ accessSecret: 'access' });
  await startEmpty();
  await untilReady();
  // Only the operators have a role, so nobody else may acquire.
  const asOperator = (flags: string) => run(`acquire job/${randomUUID()} ${flags}`);
  const withToken = '--bearer-token-file ops.token';
  expect(await asOperator(AS_ADMIN)).toMatchObject({ code: 0 });

  upgrade({ accessSecret: 'access', tls: { requireClientCertificates: false } });
  // The members that are not yet updated still require the certificate, and the others ignore it.
  await update(async () => {
    for (const node of cluster.nodes) {
      const result = await asOperator(`${AS_ADMIN} ${withToken} --endpoints ${node.clientAddress}`);
      expect(result, node.name).toMatchObject({ code: 0 });
    }
  });
  expect(await asOperator(withToken)).toMatchObject({ code: 0 });
  expect((await asOperator(AS_ADMIN)).stderr).toContain('UNAUTHENTICATED');
});
