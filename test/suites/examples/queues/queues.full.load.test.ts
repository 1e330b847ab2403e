/** Runs the workers for BullMQ, Celery and asynq on real nodes, Redis and PostgreSQL. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeAll, beforeEach, describe, it, type TestContext } from 'vitest';
import { createRandom, nextInt } from '../../../../src/base/random.js';
import { connect } from '../../../../src/client/index.js';
import { startTestCluster, type TestCluster } from '../../../../src/testing/cluster.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { IS_SOAK } from '../../../support/gate.js';
import { pythonWith } from '../../clients/python/environment.js';
import { releasedFiles } from '../../compat/history.js';
import { LAST_RELEASE } from '../../compat/releases.js';
import { FOLDER, shell } from '../examples.js';
import { BULLMQ, CELERY, QUEUE_EXAMPLES, toolsMissing } from './examples.js';
import { shuffledFaults, startFleet } from './faults.js';
import { type Payment, Shop } from './shop.js';

const SEED = Number(process.env['FENCEPOST_QUEUE_SEED'] ?? 1);
const JOBS = IS_SOAK ? 2_000 : 600;
const KEYS = 50;

beforeAll(async () => {
  if (toolsMissing !== undefined) return;
  await Promise.all(QUEUE_EXAMPLES.map(({ build }) => shell(build, { GOFLAGS: '-buildvcs=false' })));
});

beforeEach((context) => {
  if (toolsMissing !== undefined) context.skip(toolsMissing);
});

async function startCluster(nodes: 1 | 3, context: TestContext): Promise<TestCluster> {
  const cluster = await startTestCluster({ nodes });
  context.onTestFinished(() => cluster.stop());
  return cluster;
}

function paymentsTo(accounts: readonly string[]): Payment[] {
  return accounts.map((account, at) => ({ id: `${account}-${at}`, account, amount: at + 1 }));
}

/** Asserts that the database has each of `payments` once, and that no job has worked on an old balance. */
async function expectApplied(shop: Shop, payments: readonly Payment[], { expect }: TestContext): Promise<void> {
  const byId = (one: Payment, other: Payment): number => one.id.localeCompare(other.id);
  expect((await shop.applied()).toSorted(byId)).toEqual(payments.toSorted(byId));
  const { stderr } = await shop.start('psql -qf queues/check.sql').success();
  expect(stderr).toContain(`payments: ${payments.length}, repeated: 0, wrong balances: 0`);
}

it.concurrent.for(QUEUE_EXAMPLES)(
  '$name serves other keys beside a busy one, and skips no job',
  async (example, context) => {
    const cluster = await startCluster(1, context);
    const shop = await Shop.open(example, context);
    await using client = connect({ endpoints: cluster.endpoints });
    const held = await client.acquire('accounts/busy', { ttlMs: 600_000 });
    // These jobs come first, and are ten times as many as the worker runs at once.
    const blocked = paymentsTo(Array.from({ length: 40 }, () => 'busy'));
    const others = paymentsTo(['a', 'b', 'c']);
    // The second copies stand for redeliveries, which the faults of the other tests cause only by chance.
    await shop.enqueue([...blocked, ...others, ...others]);
    shop.startWorker(cluster);

    await shop.untilApplied(others.length);
    await expectApplied(shop, others, context);

    await held.release();
    await shop.untilApplied(blocked.length + others.length);
    await shop.untilDrained();
    await expectApplied(shop, [...blocked, ...others], context);
  },
);

const releasedCelery = await releasedFiles(LAST_RELEASE, 'examples/celery/tasks.py', 'examples/celery/enqueue.py');
const hasCeleryChanged = [...releasedCelery].some(([path, text]) => readFileSync(path, 'utf8') !== text);

it.for(hasCeleryChanged ? [LAST_RELEASE] : [])(
  "the Celery worker of $version runs with today's client",
  async (_, context) => {
    const folder = temporaryFolder();
    for (const [path, text] of releasedCelery) writeFileSync(join(folder, basename(path)), text);
    const enqueue = CELERY.enqueue.replace('celery/enqueue.py', join(folder, 'enqueue.py'));
    const worker = CELERY.worker.replace('--workdir celery', `--workdir ${folder}`).replace(' --beat', '');

    const shop = await Shop.open({ ...CELERY, enqueue, worker }, context);
    const payments = paymentsTo(['a', 'a', 'b']);
    await shop.enqueue(payments);
    shop.startWorker(await startCluster(1, context));
    await shop.untilApplied(payments.length);
    await expectApplied(shop, payments, context);
  },
);

describe(`under the faults of seed ${SEED}`, () => {
  it.concurrent('celery applies a payment whose message was lost', async (context) => {
    const cluster = await startCluster(1, context);
    const shop = await Shop.open(CELERY, context);
    const payments = paymentsTo(['a', 'b']);
    await shop.enqueue(payments);
    await shop.loseCeleryMessage();
    shop.startWorker(cluster);
    await shop.untilDrained();
    await expectApplied(shop, payments, context);
  });

  it.concurrent.for(QUEUE_EXAMPLES)(
    `$name applies ${JOBS} jobs over ${KEYS} keys exactly once`,
    async (example, context) => {
      const random = createRandom(SEED);
      const payments = paymentsTo(Array.from({ length: JOBS }, () => `customer-${nextInt(random, 1, KEYS)}`));
      const cluster = await startCluster(3, context);
      const shop = await Shop.open(example, context);
      const inject = startFleet(shop, cluster, random);

      // Each fault gets its own batch, so that it meets working workers however fast the machine is.
      const faults = shuffledFaults(random);
      const batch = Math.ceil(JOBS / faults.length);
      for (const [at, fault] of faults.entries()) {
        await shop.enqueue(payments.slice(at * batch, (at + 1) * batch));
        await shop.untilApplied(at * batch + 1);
        await inject(fault);
      }
      await shop.untilDrained();
      await expectApplied(shop, payments, context);
    },
  );
});

// Side by side, the drills would starve each other of CPU, and overtake too few holders for a result.
function drills(): void {
  const seeded = (commands: string): string => commands.replace(' drill ', ` drill --seed ${SEED} `);

  it.for(QUEUE_EXAMPLES)('passes $name', async (example, context) => {
    const shop = await Shop.open(example, context);
    const drill = shop.start(seeded(example.drill));
    await drill.exited;
    context
      .expect(drill.lines.at(-1), drill.output)
      .toMatch(/^PASSED.*paused a waiter.*paused a holder at its release/);
  });

  it('fails bullmq without its record of job ids', async (context) => {
    const source = readFileSync(join(FOLDER, 'bullmq/build/worker.js'), 'utf8');
    const record = /const recorded = .*?return;/s;
    context.expect(source).toMatch(record);
    const mutant = join(FOLDER, 'bullmq/build/forgetful.js');
    writeFileSync(mutant, source.replace(record, ''));
    context.onTestFinished(() => {
      rmSync(mutant);
    });

    const shop = await Shop.open(BULLMQ, context);
    const drill = shop.start(seeded(BULLMQ.drill).replace('worker.js', 'forgetful.js'));
    await drill.exited;
    context.expect(drill.lines.at(-1), drill.output).toMatch(/^FAILED/);
    context.expect(drill.output).toMatch(/repeated: [1-9]\d*, wrong balances: 0/);
  });
}

if (IS_SOAK) describe('the drill', drills);

// `npm run check` covers the TypeScript example.
it('the sources pass their linters and type checks', async ({ expect }) => {
  const python = await pythonWith(join(import.meta.dirname, 'requirements.txt'));
  const config = '../../clients/python/pyproject.toml';
  const ruffFlags = `--no-cache --config ${config} enqueue.py tasks.py`;
  const checks = [
    'shellcheck queues/payments.sh',
    'go vet -C asynq ./...',
    'gofmt -d asynq | diff /dev/null -',
    'cd celery',
    `"$PYTHON" -m ruff check ${ruffFlags}`,
    `"$PYTHON" -m ruff format --check ${ruffFlags}`,
    `"$PYTHON" -m mypy --config-file ${config} --cache-dir=/dev/null --follow-imports=silent enqueue.py tasks.py`,
  ];
  await expect(
    shell(checks.join('\n'), { PYTHON: python, MYPYPATH: '../../clients/python/src' }),
  ).resolves.toBeUndefined();
});
