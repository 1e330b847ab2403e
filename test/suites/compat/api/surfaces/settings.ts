/** Starts nodes with all settings from one source (file, environment or flags) and checks each setting's effect. */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { connect } from 'node:tls';
import {
  makeCertificates,
  nodeSettings,
  type NodeSettings,
  request,
  untilStatus,
  writeConfig,
} from '../harness/node.js';
import { Rpc } from '../harness/rpc.js';
import { jsonLines, type Run, Workspace } from '../harness/workspace.js';

type Source = 'file' | 'environment' | 'flag';
type Certificates = Awaited<ReturnType<typeof makeCertificates>>;
/** Whether each setting had its effect. */
type Effects = Record<string, boolean>;

interface Status {
  readonly cluster: string;
  readonly nodeId: string;
  readonly members: readonly { readonly peerAddress: string }[];
  readonly limits: Readonly<Record<string, unknown>>;
}

/**
 * The timeouts must be multiples of the tick. These values fit each other, but none fits the defaults of the others, so
 * the node starts only if it reads all four or none. A TTL below 3 × `electionMaxMs` fails only in the first case.
 */
const TIMING = { tickMs: 7, heartbeatMs: 77, electionMinMs: 497, electionMaxMs: 4_998 };
const LIMITS = {
  queueLimit: 11,
  leasesPerPrincipal: 12,
  waitersPerPrincipal: 13,
  prefixQuotas: [{ prefix: 'jobs/', leases: 5, waiters: 6 }],
};
const YEAR_MS = 365 * 86_400_000;

export function observeSettings(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const certificates = await makeCertificates(workspace);
    const facts: string[] = [];
    for (const source of ['file', 'environment', 'flag'] as const) {
      const effects = {
        ...(await servingNode(workspace, source, certificates)),
        ...(await frozenNode(workspace, source)),
        ...(await fullNode(workspace, source)),
      };
      const spell = { file: (key: string) => key, environment: variableOf, flag: flagOf }[source];
      for (const [key, seen] of Object.entries(effects)) if (seen) facts.push(`${source} ${spell(key)} takes effect`);
    }
    return facts;
  });
}

async function servingNode(workspace: Workspace, source: Source, certificates: Certificates): Promise<Effects> {
  const settings = {
    ...(await nodeSettings(workspace)),
    ...certificates.node,
    ...TIMING,
    ...LIMITS,
    floor: `${Date.now() + YEAR_MS}000`,
    defaultTtlMs: 654_321,
    drainMs: 600_000,
    logLevel: 'error',
    auditGrants: true,
    auditReleases: true,
  };
  const run = await start(workspace, source, settings);
  const rpc = new Rpc(workspace, settings.clientAddress, certificates.client);
  const status = await rpc.call<Status>('GetStatus', {});
  const { granted } = await rpc.call<{ granted: { token: string; ttlMs: number } }>('Acquire', acquire('audited'));
  await rpc.call('Release', { lease: { domain: 'audited', token: granted.token } });
  const audited = () =>
    jsonLines(run.stderr).filter((line) => line['level'] === 'audit' && line['domain'] === 'audited');
  await run.until('audit lines for the grant and the release', () => audited().length >= 2);
  const shortTtl = await rpc.errorOf('Acquire', { ...acquire('short'), ttlMs: 3 * TIMING.electionMaxMs - 1 });
  const peerUsesTls = await presentsCertificate(settings.peerAddress, certificates.node);

  run.signal('SIGTERM');
  await untilStatus(run, settings, '/readyz', 503);
  const draining = (await (await request(settings, '/readyz')).text()).includes('draining:');
  const servesWhileDraining = (await rpc.errorOf('Get', { domain: 'audited' })) === undefined;
  run.signal('SIGKILL');

  const all = (keys: readonly string[], seen: boolean): Effects => Object.fromEntries(keys.map((key) => [key, seen]));
  return {
    // The calls above throw unless these settings work.
    ...all(['form', 'httpAddress', 'clientAddress', 'clientCertFile', 'clientKeyFile'], true),
    ...all(['auditGrants', 'auditReleases'], true),
    ...all(['peerAddress', 'peerCertFile', 'peerKeyFile', 'peerCaFile'], peerUsesTls),
    ...all(Object.keys(TIMING), shortTtl?.metadata.get('fencepost-reason')[0] === 'INVALID_REQUEST'),
    ...Object.fromEntries(
      Object.entries(LIMITS).map(([key, value]) => [key, isDeepStrictEqual(status.limits[key], value)]),
    ),
    cluster: status.cluster === settings.cluster,
    nodeId: status.nodeId === settings.nodeId,
    dataDir: existsSync(settings.dataDir),
    members: status.members[0]?.peerAddress === settings.peerAddress,
    floor: BigInt(granted.token) > BigInt(settings.floor),
    defaultTtlMs: granted.ttlMs === settings.defaultTtlMs,
    clientCaFile: audited().every((line) => line['principal'] === 'CN=billing'),
    logLevel: jsonLines(run.stderr).every((line) => line['level'] !== 'info'),
    drainMs: draining && servesWhileDraining,
  };
}

/** Without `insecure` a node refuses to listen on all interfaces. This one grants nothing while it does. */
async function frozenNode(workspace: Workspace, source: Source): Promise<Effects> {
  const local = await nodeSettings(workspace);
  const clientAddress = local.clientAddress.replace('127.0.0.1', '0.0.0.0');
  const settings = { ...local, clientAddress, insecure: true, holdMs: 3_600_000 };
  const run = await start(workspace, source, settings);
  const rpc = new Rpc(workspace, local.clientAddress);
  const { notGranted } = await rpc.call<{ notGranted?: { reason: string } }>('Acquire', acquire('a'));
  run.signal('SIGKILL');
  return { insecure: true, holdMs: notGranted?.reason === 'NOT_GRANTED_REASON_RECOVERING' };
}

async function fullNode(workspace: Workspace, source: Source): Promise<Effects> {
  const settings = { ...(await nodeSettings(workspace)), diskFloorBytes: Number.MAX_SAFE_INTEGER };
  const run = await start(workspace, source, settings);
  const rpc = new Rpc(workspace, settings.clientAddress);
  // The node measures its free space in the background.
  await run.until('DISK_FULL', async () => {
    const error = await rpc.errorOf('Acquire', acquire('a'));
    return error?.metadata.get('fencepost-reason')[0] === 'DISK_FULL';
  });
  run.signal('SIGKILL');
  return { diskFloorBytes: true };
}

async function start(workspace: Workspace, source: Source, settings: NodeSettings): Promise<Run> {
  const entries = Object.entries<unknown>(settings).map(([key, value]) => [key, textOf(value)] as const);
  const flags = entries.flatMap(([key, text]) => (text === 'true' ? [flagOf(key)] : [flagOf(key), text]));
  const env = Object.fromEntries(entries.map(([key, text]) => [variableOf(key), text]));
  const run =
    source === 'environment'
      ? workspace.start(['start'], { env })
      : workspace.start(['start', ...(source === 'flag' ? flags : ['--config', writeConfig(settings)])]);
  await untilStatus(run, settings, '/readyz', 200);
  return run;
}

/** A value as a flag or a variable spells it. */
function textOf(value: unknown): string {
  if (!Array.isArray(value)) return String(value);
  const items = value as readonly (NodeSettings['members'][number] | (typeof LIMITS.prefixQuotas)[number])[];
  return items
    .map((item) =>
      'nodeId' in item ? `${item.nodeId}=${item.peerAddress}` : `${item.prefix}=${item.leases}/${item.waiters}`,
    )
    .join(',');
}

export function flagOf(key: string): string {
  return `--${key.replace(/[A-Z]/g, '-$&').toLowerCase()}`;
}

export function variableOf(key: string): string {
  return `FENCEPOST_${key.replace(/[A-Z]/g, '_$&').toUpperCase()}`;
}

function acquire(domain: string): object {
  return { domain, requestId: randomUUID(), holder: 'ann' };
}

/** Whether the peer port completes a TLS handshake with a certificate of the members' CA. */
function presentsCertificate(address: string, files: Certificates['node']): Promise<boolean> {
  const [ca, cert, key] = [files.peerCaFile, files.peerCertFile, files.peerKeyFile].map((file) => readFileSync(file));
  const port = Number(address.replace(/.*:/, ''));
  // A member's certificate names a node id, not a host.
  const socket = connect({ host: '127.0.0.1', port, ca, cert, key, checkServerIdentity: () => undefined });
  return new Promise((done) => {
    socket.on('error', () => {
      done(false);
    });
    socket.once('secureConnect', () => {
      done(true);
      socket.destroy();
    });
  });
}
