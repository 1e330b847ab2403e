/**
 * Small workers with one mistake each, which measure the drill as mutants measure the simulator. Each has a twin without
 * the mistake. All add 10 to a balance for each payment.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PostgresServer } from '../../../support/third-party/postgres.js';
import { buildProgram, goMissing } from '../../../suites/clients/go/toolchain.js';
import { commandOf, fencepost, ROOT } from '../../../support/processes/package.js';
import { javaCommand, javaMissing } from '../../../suites/clients/java/toolchain.js';
import { installedWheel, pythonMissing } from '../../../suites/clients/python/environment.js';
import { scratchDatabase } from '../database.js';

export const MISTAKES = [
  { name: 'no-guard', language: 'shell' },
  { name: 'lease-check', language: 'TypeScript' },
  { name: 'context-check', language: 'Go' },
  { name: 'short-work', language: 'Python' },
  { name: 'early-read', language: 'TypeScript' },
  { name: 'second-write', language: 'Java' },
  { name: 'earlier-transaction', language: 'Python' },
  { name: 'ignored-rejection', language: 'TypeScript' },
  { name: 'old-work', language: 'Go' },
  { name: 'group', language: 'Go' },
  { name: 'leader', language: 'Python' },
  { name: 'scheduled-job', language: 'Java' },
] as const;

const TABLE =
  'create table ledger as select id, 0 as balance, 0 as payments, 0 as receipts from generate_series(0, 5) id';
/** The number of lost payments, and of receipts without a payment. */
const DAMAGE = 'sum(abs(payments - balance / 10) + greatest(receipts - payments, 0))::int';
const CHECK = `test "$(psql -Atc 'select ${DAMAGE} from ledger')" = 0`;

/** Why the workers cannot be built, or undefined if they can. */
export const toolchainMissing = goMissing ?? javaMissing ?? pythonMissing;

export type Commands = Readonly<Record<(typeof MISTAKES)[number]['language'], readonly string[]>> & AsyncDisposable;

/** Builds the program of each language. */
export async function buildWorkers(): Promise<Commands> {
  const file = (extension: string): string => join(import.meta.dirname, `worker.${extension}`);
  const [go, wheel, java] = await Promise.all([
    buildProgram(readFileSync(file('go'), 'utf8')),
    installedWheel(),
    javaCommand(),
  ]);
  return {
    shell: [process.execPath, commandOf(), 'run', 'ledger', '--wait', '1m', '--', 'sh', file('sh')],
    TypeScript: [process.execPath, file('mjs')],
    Go: [go.path],
    Python: [wheel.python, file('py')],
    Java: [...java, 'dev.fencepost.drill.Worker'],
    async [Symbol.asyncDispose]() {
      await Promise.all([go[Symbol.asyncDispose](), wheel[Symbol.asyncDispose]()]);
    },
  };
}

/** Drills a worker on a new database. `words` are the flags, `--` and the worker. */
export async function drillLedger(server: PostgresServer, words: readonly string[]) {
  const { pool, env } = await scratchDatabase(server, TABLE);
  await using drill = fencepost(['drill', '--check', CHECK, ...words], { cwd: ROOT, env });
  const code = await drill.exited;
  const { rows } = await pool.query<{ damage: number; payments: number }>(
    `select ${DAMAGE} as damage, sum(payments)::int as payments from ledger`,
  );
  return { code, output: drill.output, ...rows[0] };
}
