/**
 * The successful path of the everyday commands, each with all of its flags. The node demands client certificates, so
 * every command needs its TLS flags. A flag without a value precedes an operand, which it would swallow if it took one.
 */
import { randomUUID } from 'node:crypto';
import { makeCertificates, nodeSettings, startNode, tlsFlags } from '../harness/node.js';
import { Rpc } from '../harness/rpc.js';
import { Transcript, words } from '../harness/transcript.js';
import { jsonLines, LIMIT_MS, Workspace } from '../harness/workspace.js';

interface Granted {
  readonly requestId: string;
  readonly lease: { readonly token: string };
}

interface Stage {
  readonly workspace: Workspace;
  readonly transcript: Transcript;
  readonly rpc: Rpc;
  /** The flags that reach the node. */
  readonly cluster: readonly string[];
}

export function observeCommands(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const transcript = new Transcript(workspace);
    const certificates = await makeCertificates(workspace);
    transcript.record('cert', certificates.run);
    const settings = { ...(await nodeSettings(workspace)), ...certificates.node };
    transcript.accepted(await startNode(workspace, settings));
    const { clientAddress } = settings;
    const { client } = certificates;
    const cluster = ['--endpoints', clientAddress, '--timeout-ms', String(LIMIT_MS), ...tlsFlags(client)];
    const stage = { workspace, transcript, cluster, rpc: new Rpc(workspace, clientAddress, client) };

    const status = await transcript.step<{ incarnation: string }>('status', words('status --json', ...cluster));
    await leaseCommands(stage);
    await releaseWithOutcome(stage);
    await runCommand(stage, status.incarnation);
    const limits = '--queue-limit 7 --leases-per-principal 8 --waiters-per-principal 9 --prefix-quotas jobs/=5/6';
    await transcript.step('limits set', words(`limits set ${limits} --json`, ...cluster));
    await transcript.step(
      'limits, with the cluster in the environment',
      words(`limits --json --timeout-ms ${LIMIT_MS}`),
      {
        env: {
          FENCEPOST_ENDPOINTS: clientAddress,
          FENCEPOST_CA_FILE: client.ca,
          FENCEPOST_CERT_FILE: client.cert,
          FENCEPOST_KEY_FILE: client.key,
        },
      },
    );
    await transcript.step('limits set --set-quota', words('limits set --set-quota mail/=3/4 --json', ...cluster));
    await transcript.step('limits set --remove-quota', words('limits set --remove-quota jobs/ --json', ...cluster));
    await transcript.step('member list', words('member list --json', ...cluster));
    await transcript.step('transfer-leadership', words('transfer-leadership --json n1', ...cluster));
    return transcript.facts;
  });
}

/** One holder and one waiter pass through a domain. `watch` then replays all of it. */
async function leaseCommands({ workspace, transcript, rpc, cluster }: Stage): Promise<void> {
  const { header } = await rpc.call<{ header: { revision: string } }>('Get', { domain: 'orders/eu' });
  const requestId = randomUUID();
  const acquire = 'acquire --json orders/eu --ttl-ms 900000 --meta team=red --meta zone=a --cool-down-ms 1000';
  const first = await transcript.step<Granted>(
    'acquire',
    words(`${acquire} --holder ann --request-id ${requestId} --seen-revision ${header.revision}`, ...cluster),
  );
  transcript.note('acquire: uses the given request id', first.requestId === requestId);
  const { token } = first.lease;

  const waiter = workspace.start(words(`${acquire} --holder bob --slots 1 --wait-ms 900000`, ...cluster));
  await waiter.until('a place in the queue', async () => {
    const { domain } = await rpc.call<{ domain: { queueLength?: number } }>('Get', { domain: 'orders/eu' });
    return domain.queueLength === 1;
  });
  await transcript.step('renew', words(`renew --json orders/eu ${token}`, ...cluster));
  await transcript.step('verify', words(`verify --json --local orders/eu ${token}`, ...cluster));
  await transcript.step('get', words('get --json --local orders/eu', ...cluster));
  await transcript.step('list', words('list --json --local orders/', ...cluster));
  const query = '--details --waiting orders/ --sort queue --principal CN=billing';
  await transcript.step('list --details', words(`list --json ${query}`, ...cluster));
  await transcript.step('force-release', words(`force-release --json orders/eu ${token} --note stuck`, ...cluster));
  const [second] = (await transcript.finish('acquire after waiting', waiter)) as [Granted];
  await transcript.step('release', words(`release --json orders/eu ${second.lease.token}`, ...cluster));
  await transcript.step('history --token', words(`history --json orders/eu --token ${token}`, ...cluster));
  await transcript.step('history', words('history --json --prefix orders/ --limit 1 --since', '1h ago', ...cluster));

  const watch = workspace.start(words(`watch --json orders/ --from ${token}`, ...cluster));
  const events = (type: string) => jsonLines(watch.stdout).filter((event) => event['type'] === type);
  await watch.until('both ends', () => events('ended').length === 2 && events('progress').length > 0);
  transcript.accepted(watch);
  for (const type of ['granted', 'ended', 'queueChanged', 'progress'])
    transcript.documents(`watch ${type}`, events(type));
}

async function releaseWithOutcome({ transcript, rpc, cluster }: Stage): Promise<void> {
  const request = { domain: 'report', requestId: randomUUID(), holder: 'ann', ttlMs: 900_000 };
  const { token } = (await rpc.call<{ granted: { token: string } }>('Acquire', request)).granted;
  await transcript.step('release --outcome', words(`release --json report ${token} --outcome no_progress`, ...cluster));
  await transcript.step('history of failed work', words(`history --json report --token ${token}`, ...cluster));
}

async function runCommand({ workspace, transcript, cluster }: Stage, incarnation: string): Promise<void> {
  const flags =
    '--ttl-ms 900000 --wait-ms 1000 --slots 2 --cool-down-ms 1000 --holder ann --meta team=red ' +
    '--signal SIGINT --kill-after-ms 1000 --time-limit-ms 900000 --crash-grace-ms 600000';
  const script = 'console.log(JSON.stringify(process.env)); process.exitCode = Number(process.argv[1])';
  const run = workspace.start(words(`run gpu ${flags}`, ...cluster, '--', process.execPath, '-e', script, '7'));
  await transcript.finish('run of a command that exits with 7', run);
  const [env = {}] = jsonLines(run.stdout);
  transcript.note('run: FENCING_INCARNATION is the incarnation', env['FENCING_INCARNATION'] === incarnation);
}
