/** Runs the snippets of the guides. The four languages must pass the same checks. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, it, type TestContext } from 'vitest';
import { type Client, connect } from '../../../../src/client/index.js';
import { POSTGRES, PostgresServer } from '../../../support/third-party/postgres.js';
import { blocksIn, UserProject } from '../../../support/snippets.js';
import { until } from '../../../support/until.js';
import { scratchDatabase } from '../../../cli/drill/database.js';
import { Child } from '../../../support/processes/child.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { ENVIRONMENT, fencepost } from '../../../support/processes/package.js';
import { editionsOf, TODAY } from '../../compat/editions.js';
import { PROGRAMS } from './programs.js';
import { runOf } from '../../../support/gate.js';

const TABLES = `create table ledger as select 0 as balance;
  create table settlements (due_at timestamptz primary key);
  create table orders as select 7 as id, 'paid' as status;
  create table invoices as select 'billing/shards#' || n as domain, false as paid from generate_series(0, 7) n`;
const PROTECT = `select fencing.protect('ledger', 'books', mode => 'enforce'),
  fencing.protect('settlements', 'jobs/settle', mode => 'enforce'),
  fencing.protect('invoices', domain_column => 'domain', mode => 'enforce')`;

interface Stage {
  /** Starts the snippet. Its variable `lease` is on `domain`, or on an unused one. */
  readonly start: (domain?: string) => Child;
  readonly client: Client;
  readonly command: (...words: string[]) => Child;
  readonly select: (query: string) => Promise<unknown[]>;
}
type Check = (stage: Stage) => Promise<void>;

const outputOf = async (child: Child): Promise<string> => (await child.success()).stdout;

const pays =
  (balance: number, output = ''): Check =>
  async ({ start, select }) => {
    expect(await outputOf(start('books'))).toBe(output);
    expect(await select('table ledger')).toEqual([{ balance }]);
  };

const waitsAndWorks: Check = async ({ start, client }) => {
  const first = await client.acquire('reports/daily');
  await using child = start();
  await until('a waiter', async () => (await client.get(first.domain)).queueLength === 1);
  await first.release();
  expect(await outputOf(child)).toBe('page 1\npage 2\npage 3\n');
};

const leadsAgainAfterALoss: Check = async ({ start, client }) => {
  await using child = start();
  const [line = ''] = await child.untilLines(1);
  const token = line.replace('leading under token ', '');
  await client.forceRelease('scheduler', BigInt(token), 'a test');
  await child.untilOutput(new RegExp(`leading under token (?!${token})\\d{16}`));
};

const runsOnce: Check = async ({ start }) => {
  expect([await outputOf(start()), await outputOf(start())]).toEqual(['reporting\n', '']);
};

const settlesARun: Check = async ({ start, client, command, select }) => {
  await using child = start();
  const more = (): string => child.output;
  await until('a waiter', async () => (await client.get('jobs/settle')).queueLength === 1, { more });
  await command('schedule', 'trigger', 'jobs/settle', '--yes').success();
  const times = () =>
    select("select to_char(due_at at time zone 'Europe/Berlin', 'HH24:MI:SS') as time from settlements");
  await until('a settlement', async () => (await times()).length > 0, { more });
  expect(await times()).toEqual([{ time: '00:00:00' }]);
};

const worksBesideOthers: Check = async ({ start, client }) => {
  await client.acquire('gpu', { slots: 4 });
  await client.acquire('model', { shared: true });
  expect(await outputOf(start())).toBe('model on gpu#1\n');
};

const reportsAGrant: Check = async ({ start, client }) => {
  await using child = start();
  // The program does not say when its watch has started.
  await until('a reported grant', () => client.withLease('orders/eu', {}, () => child.lines.length > 0));
  expect(child.lines[0]).toBe('observer');
};

const paysAllShards: Check = async ({ start, select }) => {
  await using child = start();
  const paid = async (): Promise<boolean> => (await select('select from invoices where paid')).length === 8;
  await until('eight paid invoices', paid, { more: () => child.output });
};

const enqueuesOnce: Check = async ({ start, select }) => {
  await start().success();
  await start().success();
  expect(await select('select payload from fencing.outbox')).toEqual([{ payload: { to: 'ann', order: 7 } }]);
};

/** One check for each snippet of a guide. */
const GUIDES: Readonly<Record<string, readonly Check[]>> = {
  leases: [waitsAndWorks],
  sql: [pays(10), pays(20, '1\n')],
  services: [pays(30)],
  elections: [leadsAgainAfterALoss, runsOnce],
  schedules: [settlesARun],
  semaphores: [worksBesideOthers],
  watch: [reportsAGrant],
  groups: [paysAllShards],
};

type Run = (typeof PROGRAMS)[number] & { readonly version: string; readonly pages: Record<string, string> };

/** Each language runs today's guides, and again with the pages of each release whose snippets have changed since. */
const runs: Run[] = [];
for (const program of PROGRAMS) {
  const pagesByVersion = new Map<string, Record<string, string>>();
  for (const guide of Object.keys(GUIDES))
    for (const { version, text } of await editionsOf(`docs/guides/${guide}.md`, program.language))
      pagesByVersion.set(version, { ...pagesByVersion.get(version), [guide]: text });
  for (const [version, pages] of pagesByVersion)
    runs.push({ ...program, version, pages: { ...pagesByVersion.get(TODAY), ...pages } });
}

function guidesIn(language: string): typeof GUIDES {
  // `test/suites/docs/guard-docs.full.system.test.ts` runs the TypeScript of the guards' pages.
  return language === 'ts' ? GUIDES : { ...GUIDES, '../guards/outbox': [enqueuesOnce] };
}

function snippetsOf({ language, pages }: Run): string[] {
  return Object.entries(guidesIn(language)).flatMap(([guide, checks]) => {
    const blocks = blocksIn(pages[guide] ?? readFileSync(`docs/guides/${guide}.md`, 'utf8'), language);
    expect(blocks, guide).toHaveLength(checks.length);
    return blocks;
  });
}

async function checkSnippets(run: Run, context: TestContext): Promise<void> {
  if (run.missing !== undefined) context.skip(run.missing);
  await using project = await UserProject.create();
  const cwd = project.home;
  const [program = '', ...words] = await run.build(snippetsOf(run), project);
  const kind = POSTGRES.find(({ bin }) => bin !== undefined) ?? context.skip('apt-get install postgresql');

  await using server = await PostgresServer.start(kind);
  const database = await scratchDatabase(server, TABLES);
  const select = async (query: string): Promise<unknown[]> => (await database.pool.query(query)).rows as unknown[];
  await select(PROTECT);
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  await using client = connect({ endpoints: cluster.endpoints, holder: 'observer' });
  const env = { ...ENVIRONMENT, ...database.env, FENCEPOST_ENDPOINTS: cluster.node().clientAddress };

  for (const [at, check] of Object.values(guidesIn(run.language)).flat().entries()) {
    const start: Stage['start'] = (domain = randomUUID()) =>
      new Child(program, [...words, String(at), domain], { cwd, env });
    await check({ start, client, select, command: (...command) => fencepost(command, { env }) });
  }
}

for (const run of runs) {
  const full = run.language !== 'ts' || run.version !== TODAY;
  it(`the ${run.language} snippets of ${run.version}`, { timeout: 600_000, ...runOf({ full }) }, (context) =>
    checkSnippets(run, context),
  );
}
