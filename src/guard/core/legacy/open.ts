/**
 * The part of `open` that all guards with one fence per domain share. `open` returns a handle, whose `run` is bound to one
 * lease. The public types call that handle a `Tenure`, after the time for which it is valid.
 */
import { serializable } from '../../../base/json.js';
import { copyLease } from '../fence.js';
import type { Rules } from '../fenced.js';
import { UNKNOWN } from '../moved-back.js';
import type { Applied, FencedLease, LeaseInput, Outcome } from '../types.js';

/** The rules of a guard's `run`. */
export const RUN: Rules = { reached: UNKNOWN };
/** The rules of a handle's `run`. */
export const AFTER_OPEN: Rules = { reached: ({ token }) => token };

/** The outcome of `open`: a handle whose `run` is `R`, or any outcome of `O` other than `applied`. */
type Opened<R, O> =
  | Applied<{ readonly domain: string; readonly token: bigint; readonly run: R }>
  | Exclude<O, Applied<unknown>>;

/**
 * Raises the fence by running empty work, and returns the handle. `bind` returns the guard's `run` for one lease. It
 * gets a copy of `lease`, because the caller's object may change during the tenure.
 */
export async function openHandle<R extends (work: () => undefined) => Promise<Outcome<unknown>>>(
  lease: LeaseInput,
  bind: (opened: FencedLease, rules: Rules) => R,
): Promise<Opened<R, Awaited<ReturnType<R>>>> {
  const opened = copyLease(lease);
  const raised = await bind(opened, RUN)(() => undefined);
  return withHandle(raised as Awaited<ReturnType<R>>, opened, bind(opened, AFTER_OPEN));
}

/** Makes a handle the value of `raised` if that outcome is `applied`. Returns any other outcome unchanged. */
export function withHandle<R, O extends Outcome<unknown>>(
  raised: O,
  { domain, token }: FencedLease,
  run: R,
): Opened<R, O> {
  if (raised.status !== 'applied') return raised as Exclude<O, Applied<unknown>>;
  const applied: Applied<unknown> = raised;
  return { ...applied, value: serializable({ domain, token, run }) };
}
