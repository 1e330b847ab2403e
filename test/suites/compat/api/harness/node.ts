/** Configures and starts real nodes through public settings only. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freeAddress } from '../../../../../src/testing/processes/ports.js';
import { LIMIT_MS, type Run, type Workspace } from './workspace.js';

/** The settings of a one-node cluster, as they stand in a configuration file. */
export type NodeSettings = Awaited<ReturnType<typeof nodeSettings>>;

export interface ClientFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export async function nodeSettings(workspace: Workspace, nodeId = 'n1') {
  const peerAddress = await freeAddress();
  return {
    cluster: 'compat',
    nodeId,
    dataDir: join(workspace.folder, `data-${peerAddress.replace(/.*:/, '')}`),
    clientAddress: await freeAddress(),
    peerAddress,
    httpAddress: await freeAddress(),
    members: [{ nodeId, peerAddress }],
    form: true,
    diskFloorBytes: 0,
    // A leader steps down when it stalls for this long. The default TTL allows no more.
    electionMaxMs: 5_000,
  };
}

/** Writes the configuration file and returns its path. */
export function writeConfig(settings: NodeSettings, file = `${settings.dataDir}.json`): string {
  writeFileSync(file, JSON.stringify(settings));
  return file;
}

/** Starts a node from a configuration file. A node that bootstraps is ready on return; any other is only alive. */
export async function startNode(workspace: Workspace, settings: NodeSettings): Promise<Run> {
  const run = workspace.start(['start', '--config', writeConfig(settings)]);
  await untilStatus(run, settings, settings.form ? '/readyz' : '/livez', 200);
  return run;
}

export function request({ httpAddress }: NodeSettings, path: string, method = 'GET'): Promise<Response> {
  return fetch(`http://${httpAddress}${path}`, { method, signal: AbortSignal.timeout(LIMIT_MS) });
}

export async function untilStatus(run: Run, settings: NodeSettings, path: string, status: number): Promise<void> {
  await run.until(`status ${status} at ${path}`, async () => {
    const response = await request(settings, path, 'HEAD').catch(() => undefined);
    return response?.status === status;
  });
}

/** Runs `fencepost cert` for node `n1` and one client. Callers depend on the file names, as users' scripts do. */
export async function makeCertificates(workspace: Workspace) {
  const dir = join(workspace.folder, 'certs');
  const run = await workspace.succeed([
    'cert',
    '--dir',
    dir,
    '--node',
    'n1=127.0.0.1,localhost',
    '--client',
    'billing',
  ]);
  const file = (name: string): string => join(dir, `${name}.pem`);
  return {
    run,
    client: { ca: file('billing/ca'), cert: file('billing/client'), key: file('billing/client-key') },
    node: {
      clientCertFile: file('n1/server'),
      clientKeyFile: file('n1/server-key'),
      clientCaFile: file('n1/ca'),
      peerCertFile: file('n1/peer'),
      peerKeyFile: file('n1/peer-key'),
      peerCaFile: file('n1/peer-ca'),
    },
  };
}

export function tlsFlags({ ca, cert, key }: ClientFiles): string[] {
  return ['--ca-file', ca, '--cert-file', cert, '--key-file', key];
}
