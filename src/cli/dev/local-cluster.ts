/**
 * Runs a local cluster for `npm start` and `fencepost dev`. Each node is a `fencepost start` process. This module
 * starts the nodes, prints their logs, suggests commands once there is a leader, and stops the nodes.
 */
import type { ChildProcess } from 'node:child_process';
import { createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { parseAddress } from '../../base/address.js';
import { NO_HTTP, type NodeConfig } from '../../server/config/types.js';
import { UsageError } from '../../server/config/usage-error.js';
import { findMember } from '../../server/node/give-permits.js';
import { packageRoot } from '../../testing/package-root.cjs';
import { Launcher, spawnNode } from '../../testing/processes/launcher.js';
import { leaderOf, type NodeStatus, queryEndpoints } from '../cluster/survey.js';
import type { Io } from '../io.js';
import { type Cell, pairs, toned } from '../output/table.js';
import { commandName } from './command-name.js';
import { ClusterLog, isRoutine, readableLine } from './log.js';
import { variablesAdvice } from './variables.js';

/** A node's configuration file and its parsed content. */
export interface LocalNode {
  readonly file: string;
  readonly config: NodeConfig;
}

/** How long the nodes may take to shut down before they are killed, in milliseconds. */
const STOP_MS = 20_000;
/** How long to wait for a leader before reporting a problem, in milliseconds. */
const LEADER_MS = 30_000;
/** The timeout of one status call, in milliseconds. */
const STATUS_TIMEOUT_MS = 1_000;

/** Whether and where the data is kept after the run. */
export interface DataRetention {
  /** The directory to delete for a fresh start. */
  readonly folder: string;
  /** Whether the end of the run deletes it. */
  readonly temporary?: boolean;
}

interface NodeProcess {
  readonly node: LocalNode;
  readonly process: ChildProcess;
  /** Exit code, or -1 after a signal. */
  readonly ended: Promise<number>;
}

/** Runs the nodes until `stop` aborts or all have exited. Returns 0 after `stop`, otherwise the highest exit code. */
export async function runLocalCluster(
  nodes: readonly LocalNode[],
  retention: DataRetention,
  io: Io,
  stop: AbortSignal,
): Promise<number> {
  await checkPortsFree(nodes);
  const first = await firstNodes(nodes);
  io.out(`Starting ${nodeCount(nodes.length)} …`);
  const log = new ClusterLog((line) => {
    io.out(line);
  });
  const folder = retention.temporary === true ? retention.folder : undefined;
  const launcher = new Launcher({ stopSignal: 'SIGTERM', killAfterMs: STOP_MS, folder });
  const running = nodes.map((node) => start(node, first.includes(node), launcher, io, log, stop));
  const allEnded = Promise.all(running.map((one) => one.ended));
  const stopped = new Promise<void>((resolve) => {
    stop.addEventListener('abort', () => {
      resolve();
    });
    if (stop.aborted) resolve();
  });
  const cancelled = new AbortController();
  const announced = announce(running, retention, io, log, cancelled.signal);
  await Promise.race([stopped, allEnded]);
  cancelled.abort();
  if (stop.aborted) {
    log.holdBack();
    const alive = running.filter(({ process }) => process.exitCode === null && process.signalCode === null);
    io.out(`Stopping ${nodeCount(alive.length)} …`);
  }
  await announced;
  await launcher.close(() => {
    io.err(`Killing the nodes that did not stop within ${STOP_MS / 1_000} s.`);
  });
  const codes = await allEnded;
  return stop.aborted ? 0 : Math.max(...codes.map((code) => (code < 0 ? 1 : code)));
}

/** Returns the nodes that bootstrap the cluster: none if it exists, and never one that lists only itself in order to join. */
async function firstNodes(nodes: readonly LocalNode[]): Promise<readonly LocalNode[]> {
  // The node of an unreadable directory reports that error itself, and the others cannot bootstrap without it.
  const member = await findMember(nodes.map(({ config }) => config.dataDir)).catch(() => undefined);
  if (member !== undefined) return [];
  const listingOthers = nodes.filter(({ config }) => config.members.length > 1);
  return listingOthers.length > 0 ? listingOthers : nodes.slice(0, 1);
}

function nodeCount(count: number): string {
  return count === 1 ? '1 node' : `${count} nodes`;
}

/** Checks the ports before any node starts, so that one error lists every conflict. */
async function checkPortsFree(nodes: readonly LocalNode[]): Promise<void> {
  const wanted = nodes.flatMap(({ file, config }) =>
    [config.clientAddress, config.peerAddress, config.httpAddress, config.apiAddress]
      .filter((address) => address !== NO_HTTP)
      .map((address) => ({ file, address })),
  );
  const twice = wanted.flatMap(({ file, address }) => {
    const first = wanted.find((other) => other.address === address)?.file ?? file;
    return first === file ? [] : [`${address} appears in both ${first} and ${file}`];
  });
  if (twice.length > 0)
    throw new UsageError('Each node needs its own clientAddress, peerAddress, httpAddress and apiAddress', twice);
  const taken = await Promise.all(
    wanted.map(async ({ file, address }) => ((await isFree(address)) ? [] : [`${address} is in use (${file})`])),
  );
  const problems = taken.flat();
  if (problems.length === 0) return;
  throw new UsageError('The nodes cannot listen; stop the process on these ports (another local cluster?)', problems);
}

/** Whether a server can listen on `address` right now. */
export function isFree(address: string): Promise<boolean> {
  const place = parseAddress(address);
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => {
      resolve(false);
    });
    server.listen({ host: place?.host, port: place?.port, exclusive: true }, () => {
      server.close(() => {
        resolve(true);
      });
    });
  });
}

function start(
  node: LocalNode,
  form: boolean,
  launcher: Launcher,
  io: Io,
  log: ClusterLog,
  stop: AbortSignal,
): NodeProcess {
  const child = spawnNode(packageRoot(), ['start', '--config', node.file, ...(form ? ['--form'] : [])], io.environment);
  const name = node.config.nodeId;
  if (child.stderr !== null)
    createInterface({ input: child.stderr }).on('line', (line) => {
      const shown = `${toned(name, 'strong', io.colour)}  ${readableLine(line, io.colour)}`;
      if (isRoutine(line)) log.routine(shown);
      else log.important(shown);
    });
  child.once('error', (error) => {
    io.err(`${name} could not be started: ${error.message}`);
  });
  const ended = launcher.adopt(child).then((end) => {
    const again = stop.aborted ? '' : `; to start it again: ${commandName(process.cwd())} start --config ${node.file}`;
    const how = typeof end === 'string' ? end : `exit code ${end}`;
    const line = `${toned(name, 'strong', io.colour)}  ended (${how})${again}`;
    // A node that is still loading has no handler for the stop signal yet.
    const asRequested = stop.aborted && (end === 0 || end === 'SIGTERM');
    if (asRequested) io.out(line);
    else log.important(line);
    return typeof end === 'string' ? -1 : end;
  });
  return { node, process: child, ended };
}

/** Waits until every node knows a leader, then prints the next steps. Returns early when `cancelled` aborts. */
async function announce(
  running: readonly NodeProcess[],
  retention: DataRetention,
  io: Io,
  log: ClusterLog,
  cancelled: AbortSignal,
): Promise<void> {
  const endpoints = running.map((one) => one.node.config.clientAddress);
  // The nodes are still starting, so a notice that they are unreachable would be a false alarm.
  const cluster = await io.connect(endpoints, STATUS_TIMEOUT_MS, undefined, undefined, () => undefined);
  try {
    const until = performance.now() + LEADER_MS;
    for (;;) {
      const nodes = await queryEndpoints(cluster);
      if (cancelled.aborted) return;
      const late = performance.now() > until;
      if (nodes.every(knowsLeader)) log.discard();
      else if (late) log.flush();
      if (nodes.every(knowsLeader) || (late && leaderOf(nodes) !== undefined)) {
        io.out(nextSteps(running, nodes, retention, io));
        return;
      }
      if (late) {
        io.err(`No leader after ${LEADER_MS / 1_000} s; see the log lines above.`);
        return;
      }
      await pause(100);
    }
  } finally {
    cluster.close();
  }
}

/** Whether the node knows a leader, which may be itself. */
function knowsLeader(node: NodeStatus): boolean {
  return 'answered' in node && node.answered.answer.leader !== undefined;
}

function nextSteps(
  running: readonly NodeProcess[],
  nodes: readonly NodeStatus[],
  retention: DataRetention,
  io: Io,
): string {
  const endpoints = running.map((one) => one.node.config.clientAddress).join(',');
  const apiUrls = running.flatMap(({ node: { config } }) =>
    config.apiAddress === NO_HTTP ? [] : [`${config.clientCertFile === '' ? 'http' : 'https'}://${config.apiAddress}`],
  );
  const about = pairs(
    [
      ...running.map(({ node, process }, at): readonly [string, Cell] => {
        const state = nodes[at];
        return [
          node.config.nodeId,
          state !== undefined && knowsLeader(state)
            ? { text: `process ${process.pid ?? 'unknown'}`, tone: 'good' }
            : { text: 'not ready; see the log lines above', tone: 'bad' },
        ];
      }),
      ['clients', endpoints],
      ...(apiUrls.length === 0 ? [] : [['dashboard, JSON API', apiUrls.join(' ')] as const]),
      ...running.map(({ node }) => [`data of ${node.config.nodeId}`, node.config.dataDir] as const),
    ],
    io.colour,
  );
  const windows = process.platform === 'win32';
  const configs = running.map(({ node }) => node.config);
  const kill =
    running.length > 1
      ? `\n  ${windows ? 'Stop-Process' : 'kill -9'} PID   # kill the leader that status shows, then run status and acquire again`
      : '';
  const command = commandName(process.cwd());
  const { folder, temporary } = retention;
  const after =
    temporary === true
      ? 'the data is then deleted (use --data-dir to keep it).'
      : `the data is kept for the next run. To start over, delete ${folder} after stopping them.`;
  return `
${about}

${variablesAdvice(configs, process.platform)}Try in another terminal, in this folder:
  ${command} status
  ${command} acquire orders/eu --ttl 1m   # prints the fencing token
  ${command} get orders/eu
  ${command} release orders/eu TOKEN${kill}

Ctrl-C here stops the nodes; ${after}
`;
}
