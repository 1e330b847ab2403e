/**
 * Waits for the nodes to reach a state. The probes run inside the containers and read the monitoring port, so they work
 * on an internal network and under any access rules.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { getContainerRuntimeClient, type StartedTestContainer } from 'testcontainers';

/** The default startup timeout of testcontainers. */
export const DEFAULT_TIMEOUT_MS = 60_000;
/** How long one poll waits for a silent node before it goes on with the responses of the others. */
const PATIENCE_MS = 5_000;
const POLL_MS = 200;

/** The containers by node id. */
export type Nodes = ReadonlyMap<string, StartedTestContainer>;

interface Response {
  readonly id: string;
  readonly ok: boolean;
  readonly body: string;
}

/** The latest response of each node during one wait. */
type Responses = Map<string, Response>;

/**
 * The running probes of each container, by path. The engine cannot end a probe, and each is a Node.js process, so
 * further probes beside a slow one would only slow the machine more.
 */
const runningProbes = new WeakMap<StartedTestContainer, Map<string, Promise<Response>>>();

/** Resolves when every node has served requests. Rejects as soon as one has exited. */
export function untilReady(nodes: Nodes, timeoutMs: number): Promise<void> {
  return untilOk(nodes, '/readyz', timeoutMs);
}

/**
 * Resolves when a restarted node serves requests. A node cannot do so while a majority is down, and the caller may be
 * about to restart the others, so it is then enough that the node responds. Rejects as soon as the node has exited.
 */
export async function untilRestarted(nodes: Nodes, id: string, timeoutMs: number): Promise<void> {
  const majorityIsDown = (await exitedIds(nodes)).length > nodes.size / 2;
  const restarted = new Map([...nodes].filter(([each]) => each === id));
  await untilOk(restarted, majorityIsDown ? '/livez' : '/readyz', timeoutMs);
}

async function untilOk(nodes: Nodes, path: string, timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  const responses: Responses = new Map();
  const waiting = () => [...nodes].filter(([id]) => responses.get(id)?.ok !== true);
  for (;;) {
    await probeAll(new Map(waiting()), path, responses);
    if (waiting().length === 0) return;
    const down = await exitedIds(nodes);
    if (down.length > 0) throw new Error(`${down.join(', ')} exited.`);
    if (performance.now() > deadline) {
      const reasons = waiting().map(([id]) => `${id}: ${responses.get(id)?.body.trim() ?? 'no response'}`);
      throw new Error(
        `not every node was ready after ${timeoutMs} ms. withStartupTimeout() allows more.\n${reasons.join('\n')}`,
      );
    }
    await sleep(POLL_MS);
  }
}

/** Resolves with the leader's id. Rejects as soon as a majority has exited. */
export async function untilLeader(nodes: Nodes): Promise<string> {
  const deadline = performance.now() + DEFAULT_TIMEOUT_MS;
  const responses: Responses = new Map();
  while (performance.now() < deadline) {
    await probeAll(nodes, '/metrics', responses);
    const leader = leaderIn([...responses.values()], nodes.size);
    if (leader !== undefined) return leader;
    const down = await exitedIds(nodes);
    if (down.length > nodes.size / 2)
      throw new Error(`No leader can be elected without ${down.join(' or ')}. Call restart(id) first.`);
    await sleep(POLL_MS);
  }
  throw new Error(`No leader was elected in ${DEFAULT_TIMEOUT_MS} ms. Check that a majority runs and is connected.`);
}

/** A deposed leader may not know it yet, so a leader counts only if a majority is in its term. */
function leaderIn(metrics: readonly Response[], nodeCount: number): string | undefined {
  const termOf = ({ body }: Response): string | undefined => /^fencepost_term\b.* (\d+)$/m.exec(body)?.[1];
  return metrics
    .filter(({ body }) => /^fencepost_role\{.*role="leader".* 1$/m.test(body))
    .find((leader) => metrics.filter((node) => termOf(node) === termOf(leader)).length > nodeCount / 2)?.id;
}

/** Probes the nodes, and stores each response when it arrives, even after this function has stopped waiting for it. */
async function probeAll(nodes: Nodes, path: string, responses: Responses): Promise<void> {
  const probes = [...nodes].map(async ([id, container]) => responses.set(id, await probe(id, container, path)));
  await Promise.race([Promise.all(probes), sleep(PATIENCE_MS, undefined, { ref: false })]);
}

/** Starts a probe, or joins the one that still runs. */
function probe(id: string, container: StartedTestContainer, path: string): Promise<Response> {
  const running = runningProbes.get(container) ?? new Map<string, Promise<Response>>();
  runningProbes.set(container, running);
  const response = running.get(path) ?? runProbe(id, container, path).finally(() => running.delete(path));
  running.set(path, response);
  return response;
}

async function runProbe(id: string, container: StartedTestContainer, path: string): Promise<Response> {
  try {
    const { exitCode, output } = await container.exec(['fencepost-probe', path]);
    return { id, ok: exitCode === 0, body: output };
  } catch (error) {
    // The engine rejects a command for a container that has exited or is paused.
    return { id, ok: false, body: String(error) };
  }
}

async function exitedIds(nodes: Nodes): Promise<string[]> {
  const runtime = await getContainerRuntimeClient();
  const running = new Set((await runtime.container.list()).map(({ Id }) => Id));
  return [...nodes].filter(([, container]) => !running.has(container.getId())).map(([id]) => id);
}
