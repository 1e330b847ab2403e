/** Lets one test run through `fenced`, or through the deprecated `open` and `run`. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { describe } from 'vitest';
import { outcomeOf } from '../../src/guard/core/fenced.js';
import type { GuardEvent, ObserverOptions } from '../../src/guard/core/observer.js';
import type { FencedLease, Outcome } from '../../src/guard/core/types.js';
import { runOf } from '../support/gate.js';

/** `run` stands for both deprecated calls. */
export type Call = 'fenced' | 'run';

export const CALLS: readonly Call[] = ['fenced', 'run'];

/** Returns the options that leave the deprecated calls to the full run. */
export function runOfCall(call: string): { tags: string[] } {
  return runOf({ full: call === 'run' });
}

/** Describes a suite for each call. `%s` in the title stands for the call. */
export function describeCalls(title: string, body: (call: Call) => void): void {
  for (const call of CALLS) describe.each([call])(title, runOfCall(call), body);
}

const observed = new AsyncLocalStorage<{ earlierIncarnation?: string | undefined }>();

/** `fenced` reports a new incarnation only to its observer. A guard with these options reports it to {@link through}. */
export const OBSERVED = {
  observer({ outcome }: GuardEvent): void {
    const call = observed.getStore();
    if (call !== undefined && outcome.status === 'applied') call.earlierIncarnation = outcome.earlierIncarnation;
  },
} satisfies ObserverOptions;

/**
 * Returns a guard whose `run` and `open` use `call`. With `fenced`, they turn its result into an outcome, which is always
 * a promise, and `open` runs `noWork`.
 */
export function through<Guard extends { fenced(lease: never, work: never): unknown }>(
  call: Call,
  guard: Guard,
  noWork: unknown = () => undefined,
): Guard {
  if (call === 'run') return guard;
  const run = async (leases: unknown, work: unknown): Promise<Outcome<unknown>> => {
    const seen = {};
    const fenced = async (): Promise<unknown> => await guard.fenced(leases as never, work as never);
    const outcome = await outcomeOf(observed.run(seen, fenced));
    return outcome.status === 'applied' ? { ...outcome, ...seen } : outcome;
  };
  const open = async (lease: FencedLease): Promise<Outcome<unknown>> => {
    const opened = await run(lease, noWork);
    return opened.status === 'applied' ? { ...opened, value: { run: (work: unknown) => run(lease, work) } } : opened;
  };
  return { ...guard, run, open };
}
