/** Drills wrong workers and their twins. `FENCEPOST_DRILL_TABLE=full` runs all, with the default flags and three seeds. */
import { beforeAll, describe, it, vi } from 'vitest';
import { POSTGRES, PostgresServer } from '../../support/third-party/postgres.js';
import { buildWorkers, type Commands, drillLedger, MISTAKES, toolchainMissing } from './mistakes/table.js';

const WHOLE = process.env['FENCEPOST_DRILL_TABLE'] === 'full';
const FLAGS = WHOLE ? [] : ['--duration', '15s'];
/** One mistake for each language, whose window spans the whole work. A narrower one is hit only with some probability. */
const WIDE = ['lease-check', 'context-check', 'leader', 'scheduled-job'];
const CHOSEN = MISTAKES.filter(({ name }) => WHOLE || WIDE.includes(name));
const RUNS = [
  ...CHOSEN.map((mistake) => ({ ...mistake, variant: 'twin', seed: 1 })),
  ...(WHOLE ? [1, 2, 3] : [1]).flatMap((seed) => CHOSEN.map((mistake) => ({ ...mistake, variant: 'wrong', seed }))),
];

const postgres = POSTGRES.find(({ bin }) => bin !== undefined);
// A drill mostly waits.
vi.setConfig({ maxConcurrency: 4 });

describe.skipIf(toolchainMissing ?? postgres === undefined)(
  'the drill fails a wrong worker, and passes its twin',
  () => {
    let server: PostgresServer;
    let commands: Commands;
    beforeAll(async () => {
      commands = await buildWorkers();
      if (postgres !== undefined) server = await PostgresServer.start(postgres);
      return () => Promise.all([server[Symbol.asyncDispose](), commands[Symbol.asyncDispose]()]);
    });

    it.concurrent.for(RUNS)('$name $variant, seed $seed', async ({ name, language, variant, seed }, { expect }) => {
      const words = [...FLAGS, '--seed', String(seed), '--', ...commands[language], name, variant];
      const { code, damage, payments, output } = await drillLedger(server, words);
      const overtaken = /holders woken: (\d+)/.exec(output)?.[1];
      process.stdout.write(`${JSON.stringify({ name, variant, seed, code, overtaken, damage })}\n`);
      expect(payments, output).toBeGreaterThan(0);
      expect([code, damage === 0], output).toEqual(variant === 'wrong' ? [1, false] : [0, true]);
    });
  },
);
