/** The flags that `acquire`, `run`, `lock` and `elect` share. */
import { hostname, userInfo } from 'node:os';
import type { Metadata } from '../../base/api.js';
import { MAX_SLOTS } from '../../base/domain.js';
import type { Domain } from '../../base/ids.js';
import { MAX_COOL_DOWN_MS, MAX_HOLDER_BYTES, MAX_MIN_HOLD_MS, MAX_TTL_MS, MAX_WAIT_MS } from '../../base/limits.js';
import { type LeaseOptions, sharingProblems, withOptions } from '../../base/lease-options.js';
import type { OptionSpec } from '../arguments/command.js';
import { FOREVER } from '../arguments/durations.js';
import type { Input } from '../arguments/input.js';

/** The shared flags. Each command declares `--ttl-ms` itself, because its default differs. */
export const ACQUIRE_OPTIONS: readonly OptionSpec[] = [
  {
    flag: 'wait-ms',
    value: 'MS',
    about: `how long to wait if the domain is held or the cluster is not up yet; "${FOREVER}" sets no limit (default 0s)`,
  },
  {
    flag: 'slots',
    value: 'N',
    about:
      'use the domain as a semaphore, which allows N holders at once, and take one of its N slots; the first acquire sets N (default 1: a single holder)',
  },
  {
    flag: 'shared',
    about:
      'take a shared lease, which several readers hold at once under one token; a request without --shared waits for all readers',
  },
  {
    flag: 'cool-down-ms',
    value: 'MS',
    about:
      'the cool-down: if the lease expires, grant the domain to nobody for this long; for resources that cannot check tokens (default 0s)',
  },
  {
    flag: 'min-hold-ms',
    value: 'MS',
    about:
      'the minimum hold: do not grant the domain again for this long after the grant, even if the lease is released, so that a scheduled job runs on one host only (default 0s)',
  },
  { flag: 'holder', value: 'NAME', about: 'holder name shown to operators (default user@host)' },
  { flag: 'meta', value: 'KEY=VALUE', about: 'metadata shown to operators; may be repeated', repeatable: true },
];

/** The parsed arguments of an acquire. `ttlMs` is undefined if `--ttl-ms` was not given. */
export interface AcquireArgs extends LeaseOptions {
  readonly domain: Domain;
  readonly holder: string;
  readonly metadata: Metadata;
  readonly ttlMs: number | undefined;
  readonly waitMs: number;
  readonly slots: number;
  readonly coolDownMs: number;
}

/** Reads the domain, `--ttl-ms` and {@link ACQUIRE_OPTIONS}. */
export function readAcquireArgs(input: Input): AcquireArgs {
  const domain = input.domain();
  const holder = input.text('holder') ?? `${userName()}@${hostname()}`;
  const bytes = Buffer.byteLength(holder);
  if (bytes === 0 || bytes > MAX_HOLDER_BYTES)
    input.addProblem(`--holder must be 1 to ${MAX_HOLDER_BYTES} bytes long, not ${bytes}`);
  const metadata = new Map<string, string>();
  for (const text of input.texts('meta')) {
    const at = text.indexOf('=');
    if (at < 1) input.addProblem(`--meta must be KEY=VALUE, not ${JSON.stringify(text)}`);
    else if (metadata.has(text.slice(0, at))) input.addProblem(`--meta sets the key ${text.slice(0, at)} twice`);
    else metadata.set(text.slice(0, at), text.slice(at + 1));
  }
  const args = withOptions(
    {
      domain,
      holder,
      metadata: [...metadata].sort(([a], [b]) => (a < b ? -1 : 1)),
      ttlMs: input.integer('ttl-ms', 1, MAX_TTL_MS, "the cluster's minimum (3000 ms by default)"),
      waitMs: input.value('wait-ms') === FOREVER ? Infinity : (input.integer('wait-ms', 0, MAX_WAIT_MS) ?? 0),
      slots: input.integer('slots', 1, MAX_SLOTS) ?? 1,
      coolDownMs: input.integer('cool-down-ms', 0, MAX_COOL_DOWN_MS) ?? 0,
    },
    { minHoldMs: input.integer('min-hold-ms', 0, MAX_MIN_HOLD_MS) ?? 0, shared: input.has('shared') },
  );
  if (args.shared) for (const problem of sharingProblems(args)) input.addProblem(problem);
  return args;
}

/** Falls back to the user id, because a user in a container often has no name. */
function userName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(process.getuid?.() ?? 'unknown');
  }
}
