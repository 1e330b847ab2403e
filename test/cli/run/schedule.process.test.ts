/** Tests `fencepost schedule run` with the built command, a real node and real programs. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import type { ScheduleView } from '../../../src/base/schedules.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { endWithTest, temporaryFolder } from '../../support/cleanup.js';
import type { Child } from '../../support/processes/child.js';
import { ProcessCluster } from '../../support/processes/cluster.js';
import { fencepost } from '../../support/processes/package.js';
import { until } from '../../support/until.js';

/** No run of this schedule becomes due by itself during a test. */
const RARELY = ['--cron', '0 0 29 2 *', '--time-zone', 'UTC'];
/** Says that it has started, and ends once the test has created the file $GO. */
const WAITING_SCRIPT = 'echo started; until [ -e "$GO" ]; do sleep 0.05; done';

let cluster: ProcessCluster;
let node: ProcessNode;
const folder = temporaryFolder(afterAll);
let domain = '';
let domains = 0;

beforeAll(async () => {
  cluster = await ProcessCluster.started({ nodes: 1 });
  node = await cluster.untilLeader();
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
});
beforeEach(() => {
  domain = `job-${++domains}`;
});

function start(...words: string[]): Child {
  const env = { FENCEPOST_ENDPOINTS: node.clientAddress, GO: join(folder, domain) };
  return endWithTest(fencepost(['schedule', ...words], { detached: true, env }));
}

async function read(): Promise<ScheduleView | undefined> {
  return (await cluster.call(node, { type: 'listSchedules', prefix: domain, after: '' })).answer.schedules[0];
}

/** Starts a replica that runs `script`, and triggers the first run. */
async function triggered(script: string): Promise<Child> {
  const replica = start('run', domain, ...RARELY, '--', 'sh', '-c', script);
  await until('the replica to wait', async () => (await read())?.replicas === 1);
  // Between two runs, there is no program that could reload.
  replica.signal('SIGHUP');
  expect(await start('trigger', domain, '--yes').exited).toBe(0);
  return replica;
}

/** Waits until the program runs, and sends the first signal. */
async function askToStop(replica: Child): Promise<void> {
  await until('the program to start', () => replica.stdout.includes('started'));
  replica.signal('SIGTERM');
  await until('the replica to notice the signal', () => replica.stderr.includes('A second signal'));
}

it('repeats a run until the program exits with 0, and leaves the queue at a signal', async () => {
  const replica = await triggered(
    'echo "$FENCING_DOMAIN $FENCEPOST_DUE_AT $FENCEPOST_ATTEMPT"; [ "$FENCEPOST_ATTEMPT" = 2 ] || exit 3',
  );
  await until('a success, and the wait for the next run', async () => {
    const schedule = await read();
    return schedule?.lastSuccess !== undefined && schedule.replicas === 1;
  });
  await replica.kill('SIGINT');
  expect(await replica.exited).toBe(0);
  const schedule = await read();
  expect(schedule).toMatchObject({ state: 'idle', replicas: 0, lastError: { note: 'failed with exit code 3' } });
  const dueAt = new Date(schedule?.lastSuccess?.dueAtUnixMs ?? 0).toISOString();
  expect(replica.stdout).toBe(`${domain} ${dueAt} 1\n${domain} ${dueAt} 2\n`);
});

it('lets a running program finish after one signal', async () => {
  const replica = await triggered(WAITING_SCRIPT);
  await askToStop(replica);
  writeFileSync(join(folder, domain), '');
  expect(await replica.exited).toBe(0);
  expect(await read()).toMatchObject({ lastSuccess: expect.anything() as unknown, lastError: undefined });
});

it('stops the program at a second signal, and keeps the run although the program exits with 0', async () => {
  const replica = await triggered(`trap 'exit 0' TERM; ${WAITING_SCRIPT}`);
  await askToStop(replica);
  await replica.kill('SIGTERM');
  expect(await replica.exited).not.toBe(0);
  expect(await read()).toMatchObject({ lastSuccess: undefined, lastError: { note: 'abandoned' }, run: { attempt: 2 } });
});

it('creates no schedule for a missing program or an invalid expression', async () => {
  expect(await start('run', domain, ...RARELY, '--', 'no-such-program').exited).toBe(127);
  const invalid = start('run', domain, '--cron', '61 * * * *', '--time-zone', 'UTC', '--', 'true');
  expect(await invalid.exited).toBe(2);
  expect(invalid.stderr).toContain('is not valid');
  expect(await read()).toBeUndefined();
});
