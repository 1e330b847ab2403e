/**
 * The optional terms of a lease. They travel unchanged from an Acquire through its command and its waiter to the lease
 * and its views, so the code on that path copies them all with {@link withOptions} and names none.
 */
import { MAX_SEMAPHORE_NAME_BYTES } from './domain.js';
import type { RequestId } from './ids.js';
import type { ScheduleSpec } from './schedules.js';

/** Who sees an option in a view of the lease. */
export type Audience = 'everyone' | 'holder' | 'nobody';

interface Option<T> {
  /** The option's field in an AcquireRequest. */
  readonly field: string;
  readonly shownTo: Audience;
  /** A valid value. It gives the option its type, and a test follows it through a real node. */
  readonly example: T;
}

const option = <T>(field: string, shownTo: Audience, example: T): Option<T> => ({ field, shownTo, example });

/** A new option goes last, because the order is part of the state hash. */
const OPTIONS = {
  /** How long after the grant the domain stays closed, even if the lease ends earlier. */
  minHoldMs: option('min_hold_ms', 'everyone', 1_000),
  /** Whether other readers may hold the domain at the same time. */
  shared: option('shared', 'everyone', true),
  /** How long after the close of its lifeline the lease expires. */
  crashGraceMs: option('crash_grace_ms', 'holder', 5_000),
  /** The id of that lifeline. It is a secret like a request id. */
  lifelineId: option('lifeline_id', 'nobody', '00000000-0000-4000-8000-000000000001' as RequestId),
  /** The schedule for whose next run the request waits. */
  schedule: option<ScheduleSpec>('schedule', 'nobody', { cron: '', timeZone: '', everyMs: 100, latestOnly: false }),
};

/** An unset option has no property, so that most records keep their size. */
export type LeaseOptions = { readonly [Name in keyof typeof OPTIONS]?: (typeof OPTIONS)[Name]['example'] | undefined };

type NamedOption = Option<unknown> & { readonly name: keyof LeaseOptions };

/** The options in the order of their introduction. */
export const LEASE_OPTIONS: readonly NamedOption[] = Object.entries(OPTIONS).map(([name, terms]) => ({
  name: name as keyof LeaseOptions,
  ...terms,
}));

/** Returns the options whose `shownTo` is `audience`. */
export function optionsShownTo(audience: Audience): readonly NamedOption[] {
  return LEASE_OPTIONS.filter(({ shownTo }) => shownTo === audience);
}

/** Returns `record` with those of `options` that `source` sets. As in protobuf, a default value counts as unset. */
export function withOptions<const T extends object>(
  record: T,
  source: LeaseOptions,
  options = LEASE_OPTIONS,
): T & LeaseOptions {
  let result = record;
  for (const { name } of options) if (source[name]) result = { ...result, [name]: source[name] };
  return result;
}

/** Returns the reasons why a request with these terms cannot be shared. */
export function sharingProblems(terms: LeaseOptions & { domain: string; slots: number; coolDownMs: number }): string[] {
  const { domain, slots, coolDownMs, minHoldMs = 0 } = terms;
  const problems: string[] = [];
  if (slots > 1 || coolDownMs > 0 || minHoldMs > 0)
    problems.push('a shared lease cannot have slots, a cool-down or a minimum hold; leave them out');
  if (domain.length > MAX_SEMAPHORE_NAME_BYTES)
    problems.push(`the domain has ${domain.length} bytes; a shared one has at most ${MAX_SEMAPHORE_NAME_BYTES}`);
  return problems;
}
