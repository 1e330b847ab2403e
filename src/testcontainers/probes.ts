/**
 * Waits for the nodes to reach a state. The probes run inside the containers and read the monitoring port, so they work
 * on an internal network and under any access rules.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { getContainerRuntimeClient, type StartedTestContainer } from 'testcontainers';

/** The default startup timeout of testcontainers. */
export const DEFAULT_TIMEOUT_MS = 60_000;
const PROBE_TIMEOUT_MS = 5_000;
const POLL_MS = 200;

/** The containers by node id. */
export type Nodes = ReadonlyMap<string, StartedTestContainer>;

interface Response {
  readonly id: string;
  readonly ok: boolean;
  readonly body: string;
}

/** Resolves when every node serves requests. Rejects as soon as one has exited. */
export async function untilReady(nodes: Nodes, timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const waiting = (await probeAll(nodes, '/readyz')).filter(({ ok }) => !ok);
    if (waiting.length === 0) return;
    const down = await exitedIds(nodes);
    if (down.length > 0) throw new Error(`${down.join(', ')} exited.`);
    if (performance.now() > deadline) {
      const reasons = waiting.map(({ id, body }) => `${id}: ${body.trim()}`).join('\n');
      throw new Error(`not every node was ready after ${timeoutMs} ms. withStartupTimeout() allows more.\n${reasons}`);
    }
    await sleep(POLL_MS);
  }
}

/** Resolves with the leader's id. Rejects as soon as a majority has exited. */
export async function untilLeader(nodes: Nodes): Promise<string> {
  const deadline = performance.now() + DEFAULT_TIMEOUT_MS;
  while (performance.now() < deadline) {
    const leader = leaderIn(await probeAll(nodes, '/metrics'));
    if (leader !== undefined) return leader;
    const down = await exitedIds(nodes);
    if (down.length > nodes.size / 2)
      throw new Error(`No leader can be elected without ${down.join(' or ')}. Call getContainer(id).restart() first.`);
    await sleep(POLL_MS);
  }
  throw new Error(`No leader was elected in ${DEFAULT_TIMEOUT_MS} ms. Check that a majority runs and is connected.`);
}

/** A deposed leader may not know it yet, so a leader counts only if a majority is in its term. */
function leaderIn(metrics: readonly Response[]): string | undefined {
  const termOf = ({ body }: Response): string | undefined => /^fencepost_term\b.* (\d+)$/m.exec(body)?.[1];
  return metrics
    .filter(({ body }) => /^fencepost_role\{.*role="leader".* 1$/m.test(body))
    .find((leader) => metrics.filter((node) => termOf(node) === termOf(leader)).length > metrics.length / 2)?.id;
}

function probeAll(nodes: Nodes, path: string): Promise<Response[]> {
  const probes = [...nodes].map(([id, container]) => {
    const response = container.exec(['fencepost-probe', path]).then(
      ({ exitCode, output }) => ({ id, ok: exitCode === 0, body: output }),
      // The engine rejects a command for a container that has exited or is paused.
      (error: unknown) => ({ id, ok: false, body: String(error) }),
    );
    return Promise.race([response, sleep(PROBE_TIMEOUT_MS, { id, ok: false, body: 'no response' }, { ref: false })]);
  });
  return Promise.all(probes);
}

async function exitedIds(nodes: Nodes): Promise<string[]> {
  const runtime = await getContainerRuntimeClient();
  const running = new Set((await runtime.container.list()).map(({ Id }) => Id));
  return [...nodes].filter(([, container]) => !running.has(container.getId())).map(([id]) => id);
}
