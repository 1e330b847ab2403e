/** Drills each wrong worker of the table and its twin. `FENCEPOST_DRILL_TABLE=full` uses the default flags and three seeds. */
import { beforeAll, describe, it, vi } from 'vitest';
import { POSTGRES, PostgresServer } from '../../servers/postgres.js';
import { buildWorkers, type Commands, drillLedger, MISTAKES, toolchainMissing } from './mistakes/table.js';

const WHOLE = process.env['FENCEPOST_DRILL_TABLE'] === 'full';
const FLAGS = WHOLE ? [] : ['--duration', '15s'];
// A narrow window is hit only with some probability, so the short form runs only the twin of such a worker.
const WRONG = MISTAKES.filter((mistake) => WHOLE || !('narrow' in mistake));
const RUNS = [
  ...MISTAKES.map((mistake) => ({ ...mistake, variant: 'twin', seed: 1 })),
  ...(WHOLE ? [1, 2, 3] : [1]).flatMap((seed) => WRONG.map((mistake) => ({ ...mistake, variant: 'wrong', seed }))),
];

const postgres = POSTGRES.find(({ bin }) => bin !== undefined);
// A drill mostly waits.
vi.setConfig({ maxConcurrency: WHOLE ? 4 : 3 });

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
