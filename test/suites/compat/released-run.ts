/** The SQL guards of 0.8.0 also have `open` and `run`, which call other routines of the schema than `fenced`. */
import { NotAppliedError } from '../../../src/guard/core/fenced.js';
import { FenceError } from '../../../src/guard/core/sql-errors.js';
import type { Outcome } from '../../../src/guard/core/types.js';
import { Build } from './build.js';

interface ReleasedGuard {
  open(lease: unknown): Promise<Outcome<unknown>>;
  run(leases: unknown, work: unknown): Promise<Outcome<unknown>>;
}

type Factory = (...args: unknown[]) => ReleasedGuard;

const FACTORIES = ['postgresFence', 'mysqlFence'];

/** Returns the same build, except that `fenced` of its guards for a pool calls `open` and then `run`. */
export function withRunAsFenced({ root }: Build): Build {
  return new (class extends Build {
    override load(specifier: string): unknown {
      const exports = { ...(super.load(specifier) as Record<string, unknown>) };
      for (const name of FACTORIES.filter((each) => each in exports)) {
        const create = exports[name] as Factory;
        exports[name] = (...args: unknown[]) => throughRun(create(...args));
      }
      return exports;
    }
  })(root);
}

function throughRun(guard: ReleasedGuard): object {
  return {
    ...guard,
    async fenced(leases: unknown, work: unknown): Promise<unknown> {
      for (const lease of [leases].flat()) valueOf(await guard.open(lease));
      return valueOf(await guard.run(leases, work));
    },
  };
}

function valueOf(outcome: Outcome<unknown>): unknown {
  if (outcome.status === 'retry' || outcome.status === 'missing') throw new NotAppliedError(outcome);
  if (outcome.status !== 'applied') throw new FenceError(outcome);
  return outcome.value;
}
