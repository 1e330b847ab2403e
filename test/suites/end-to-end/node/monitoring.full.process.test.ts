/** Three real nodes at log level `debug`. The tests share them and depend on their order. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import { connect as connectCli } from '../../../../src/cli/connection/connect.js';
import { connect } from '../../../../src/client/index.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { run } from '../../../cli/kit.js';
import { acquireOf } from '../../../core/replica/helpers.js';
import { samplesOf } from '../../../support/samples.js';
import { until } from '../../../support/until.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { probe } from '../../../support/processes/http.js';
import { patchedPackage } from '../../../support/processes/package.js';

const COMPARISON = 'server/monitoring/state-comparison.js';

let cluster: ProcessCluster;
let patched: Awaited<ReturnType<typeof patchedPackage>>;
let n1: ProcessNode;
let n3: ProcessNode;

beforeAll(async () => {
  patched = await patchedPackage(
    { file: COMPARISON, text: 'CHECK_MS = 5_000', replacement: 'CHECK_MS = 100' },
    { file: COMPARISON, text: 'RETRY_MS = 30_000', replacement: 'RETRY_MS = 100' },
    { file: COMPARISON, text: 'INTERVAL_MS = 300_000', replacement: 'INTERVAL_MS = 100' },
    // A bug on one member: n3 stores another holder for one domain. A replacement applies those entries correctly.
    {
      file: 'core/replica/apply.js',
      text: 'const applied = apply(',
      replacement: `if (command?.domain === 'diverge' && context.options.self.node === 'n3' && command.atUnixMs > performance.timeOrigin) command.holder = 'wrong';
        const applied = apply(`,
    },
  );
  cluster = await ProcessCluster.started({ package: patched.path, config: { logLevel: 'debug', autoRepair: false } });
  [n1, , n3] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
});

afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await patched[Symbol.asyncDispose]();
});

const cli = (line: string) => run(`${line} --endpoints ${n1.clientAddress}`, undefined, { connect: connectCli });

async function untilHealth(code: number, text: string): Promise<void> {
  let last = '';
  const reached = async (): Promise<boolean> => {
    const result = await cli('health');
    last = result.out;
    return result.code === code && last.includes(text);
  };
  await until(`health to say ${text}`, reached, { more: () => last });
}

async function sumOf(sample: string): Promise<number> {
  const pages = await Promise.all(cluster.nodes.map((node) => probe(node, '/metrics')));
  return pages.reduce((sum, page) => sum + (samplesOf(page)[sample] ?? 0), 0);
}

function linesOf(node: ProcessNode): unknown[] {
  return node.log
    .split('\n')
    .slice(0, -1)
    .map((line): unknown => JSON.parse(line));
}

it('status through one endpoint shows all members with their versions', async () => {
  await untilHealth(0, 'healthy');
  const version = expect.stringMatching(/^\d+\.\d+\.\d+/) as string;
  expect(JSON.parse((await cli('status --json')).out)).toMatchObject({
    nodes: [{ node: 'n1', version }],
    otherNodes: [
      { node: 'n2', version, alarms: [] },
      { node: 'n3', version, alarms: [] },
    ],
  });
});

it('the debug log explains the election and a lost race for a domain, without request ids or metadata', async () => {
  const first = acquireOf('race', { holder: 'winner', ttlMs: 600_000, metadata: [['key', 'private']] });
  await cluster.callUntilSuccess(n1, first);
  await cluster.callUntilSuccess(n1, acquireOf('race', { holder: 'loser' }));
  await until('the line', () => /"heldBy".*\n/.test(n1.log));
  const call = { level: 'debug', message: 'a call ended', method: 'Acquire', principal: 'addr:127.0.0.1' };
  expect(linesOf(n1)).toContainEqual(
    expect.objectContaining({ ...call, domain: 'race', holder: 'loser', outcome: 'held', heldBy: 'winner' }),
  );
  expect(linesOf(await cluster.untilLeader())).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ message: 'received a Raft message', type: 'voteReply', granted: true }),
      expect.objectContaining({ message: 'the Raft state changed', role: 'leader' }),
    ]),
  );
  expect(n1.log).not.toMatch(new RegExp(`${first.requestId}|private`));
});

it('the states are equal under load, whose pipeline operations are counted', async () => {
  const equal = 'state_comparisons_total{result="equal"}';
  const client = connect({ endpoints: cluster.endpoints });
  const loading = new AbortController();
  let grants = 0;
  const loops = Array.from({ length: 8 }, async (_, at) => {
    while (!loading.signal.aborted) {
      await client.withLease(`load/${at}`, { waitMs: 60_000 }, () => Promise.resolve(grants++));
    }
  });
  try {
    await until('the load', () => grants > 100);
    const before = await sumOf(equal);
    await until('two whole comparisons', async () => (await sumOf(equal)) >= before + 6);
  } finally {
    loading.abort();
    await Promise.all(loops);
    await client.close();
  }
  expect(await sumOf('state_comparisons_total{result="different"}')).toBe(0);
  expect(await sumOf('rpc_calls_total{method="Acquire",kind="pipeline",result="OK"}')).toBeGreaterThanOrEqual(grants);
});

it.each(['n1', 'n3'])('a diverged n3 exits for good while %s leads, and can be replaced', async (leader) => {
  await cluster.callUntilSuccess(n1, { type: 'transferLeadership', to: leader as NodeId });
  const call = acquireOf('diverge', { ttlMs: 600_000 });
  await cluster.callUntilSuccess(n1, call);
  expect(await n3.exited).toBe(1);
  await until('the advice', () => /differs from the majority's.*fencepost member replace/.test(n3.log));
  cluster.start(n3);
  expect(await n3.exited).toBe(1);
  await until('the recorded reason', () => /RETIRED.*differs from the majority's/.test(n3.log));
  await untilHealth(1, 'n3 is down: it did not respond to n1: ECONNREFUSED');

  await cluster.callUntilSuccess(n1, { type: 'withdraw', domain: call.domain, requestId: call.requestId });
  await cluster.wipe(n3);
  cluster.start(n3);
  expect((await cli('member replace n3')).code).toBe(0);
  await untilHealth(0, 'healthy');
});
