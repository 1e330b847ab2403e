/** Runs concurrent holders, pauses, failures, prunes and crashes. A seed fixes the choices, but not the timing. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createRandom, nextInt, nextUint32, type Random } from '../../../src/base/random.js';
import { pick } from '../../suites/chaos/fault.js';
import { type Guard, type Lease, type Level, LEVELS, type Query, type Subject } from './subjects.js';

const WORKERS = 5;
const CALLS = 30;

const INTRUDERS = ['unfenced', 'maintenance', 'other domain', 'shared', 'other issuer'] as const;
/** Writers that must never commit. */
export const FORBIDDEN = [...INTRUDERS, 'evasion'] as const;
const HOLDERS = ['fenced', 'fenced', 'two leases', 'read', 'throw', 'disconnect', 'write', 'advance'] as const;
const KINDS = [...HOLDERS, ...HOLDERS, ...INTRUDERS, 'prune', 'overtaken'] as const;
const KINDS_WITH_EVASIONS = [...KINDS, 'evasion', 'evasion', 'evasion', 'evasion'] as const;
/** Autocommit programs whose connection carries the lease. Nobody has raised the fence for the second. */
export const PROGRAMS = ['program', 'unraised program'] as const;
const KINDS_WITH_PROGRAMS = [...KINDS, ...PROGRAMS] as const;

/** The times are ticks of one counter, which also gives the tokens. */
export interface Call {
  readonly kind: (typeof KINDS_WITH_EVASIONS | typeof PROGRAMS)[number] | 'crash';
  /** The leases whose domains the call writes, and those that it may present. */
  readonly leases: readonly Lease[];
  readonly offered: readonly [Lease, Lease];
  readonly began: number;
  ended?: number;
  /** `done`, or the error's message. */
  outcome?: string;
  /** The number of rows of earlier holders that the work saw, at each of its reads. */
  readonly reads: { readonly lease: Lease; readonly earlier: number }[];
}

export interface Entry {
  readonly domain: string;
  readonly token: number;
  readonly began: number;
}

/** The time from a kill of the server until its recovery. */
interface Outage {
  readonly began: number;
  readonly ended: number;
}

export interface History {
  readonly outages: readonly Outage[];
  readonly calls: readonly Call[];
  /** The committed rows, in the order of their inserts. */
  readonly ledger: readonly Entry[];
}

/** What a call uses beside its database. */
interface Means {
  readonly level: Level;
  readonly guard: Guard;
  /** Lets a successor write, and prunes its fence. */
  readonly overtake: () => Promise<void>;
  readonly crash: () => Promise<void>;
}

/** With `crashes`, the server is killed twice: amid the workers' calls, and after them. */
export async function runHistory(subject: Subject, seed: number, { crashes = false } = {}): Promise<History> {
  const prefix = `seed/${seed}/`;
  const calls: Call[] = [];
  const granted = new Map<string, Lease[]>();
  const outages: Outage[] = [];
  const lasting = new Map(LEVELS.map((level) => [level, subject.guard(level)]));
  const chance = createRandom(seed);
  const crashAfterCalls = crashes ? nextInt(chance, CALLS, (WORKERS - 1) * CALLS) : Infinity;
  let recovery: Promise<void> | undefined;
  let clock = 0;

  function grant(domain: string): Lease {
    const lease = { domain, token: BigInt(++clock), cluster: 'prod', incarnation: 'a' };
    granted.set(domain, [...(granted.get(domain) ?? []), lease]);
    return lease;
  }

  function leaseOn(random: Random, domain: string): Lease {
    const held = granted.get(domain)?.at(pick(random, [-1, -1, -1, -2, -3]));
    return nextInt(random, 0, 2) === 0 || held === undefined ? grant(domain) : held;
  }

  /** A guard's memory of tokens could hide a fault of the SQL, so only a history with crashes keeps its guards. */
  async function record(
    random: Random,
    kind: Call['kind'],
    lease: Lease,
    { other = lease, level = pick<Level>(random, ['read committed', ...LEVELS]), remembers = crashes } = {},
  ): Promise<void> {
    const guard = (remembers ? lasting.get(level) : undefined) ?? subject.guard(level);
    const leases = kind === 'two leases' ? [lease, other] : [lease];
    const call: Call = { kind, leases, offered: [lease, other], began: ++clock, reads: [] };
    calls.push(call);
    const overtake = async (): Promise<void> => {
      await record(random, 'fenced', grant(lease.domain));
      await record(random, 'prune', lease);
    };
    call.outcome = await perform(subject, random, call, { level, guard, overtake, crash }).then(() => 'done', String);
    call.ended = ++clock;
  }

  async function crash(): Promise<void> {
    const began = ++clock;
    await subject.crash();
    outages.push({ began, ended: ++clock });
  }

  /** After the recovery, a predecessor tries each fence before a holder can raise it again. */
  async function probeFences(): Promise<void> {
    const acknowledged = new Set(calls.filter(isAcknowledged).flatMap(({ leases }) => leases));
    for (const leases of granted.values()) {
      const latest = leases.findLast((lease) => acknowledged.has(lease));
      if (latest !== undefined && latest.token > 1n)
        await record(chance, 'fenced', { ...latest, token: latest.token - 1n }, { remembers: false });
    }
  }

  /** Any commit flushes all earlier raises, so only a quiet server is likely to lose one. */
  async function crashWhenQuiet(): Promise<void> {
    const shortPath = { level: 'read committed' } as const;
    await record(chance, pick(chance, ['read', 'read', 'write'] as const), grant(`${prefix}a`), shortPath);
    const interrupted = grant(`${prefix}b`);
    await record(chance, 'crash', interrupted, shortPath);
    await probeFences();
    await record(chance, pick(chance, ['fenced', 'write'] as const), interrupted, shortPath);
  }

  async function worker(random: Random): Promise<void> {
    for (let count = 0; count < CALLS; count++) {
      if (calls.length >= crashAfterCalls) await (recovery ??= crash().then(probeFences));
      const kind = pick<Call['kind']>(
        random,
        subject.program === undefined ? KINDS_WITH_EVASIONS : KINDS_WITH_PROGRAMS,
      );
      const [first, second] = pick(random, ['ab', 'ba', 'ac']);
      const [lease, other] = [leaseOn(random, `${prefix}${first}`), leaseOn(random, `${prefix}${second}`)];
      const own = createRandom(nextUint32(random));
      // The first writer of a domain chooses its issuer.
      const used = calls.some((each) => each.reads[0]?.lease.domain === lease.domain && each.outcome === 'done');
      if (kind === 'unraised program') {
        // No other call gets this lease, and so none raises the fence for it.
        await record(own, kind, { ...lease, token: BigInt(++clock) });
      } else if (kind !== 'other issuer' || used)
        await record(own, kind, kind === 'overtaken' ? grant(`${prefix}d`) : lease, { other });
    }
  }

  await Promise.all(Array.from({ length: WORKERS }, (_, at) => worker(createRandom(seed * WORKERS + at))));
  if (crashes) await crashWhenQuiet();
  const ledger = await subject.session((query) =>
    query(`select domain, token, began from ledger where domain like '${prefix}%' order by id`),
  );
  return { calls, outages, ledger: ledger as unknown as Entry[] };
}

/** Whether the caller has learnt that the fences have its tokens. */
export function isAcknowledged({ kind, outcome }: Call): boolean {
  return outcome === 'done' && kind !== 'prune' && kind !== 'evasion';
}

async function perform(subject: Subject, random: Random, call: Call, means: Means): Promise<unknown> {
  const [lease, other] = call.offered;
  const { level, guard, overtake, crash } = means;
  const pause = () => sleep(pick(random, [0, 0, 0, 2, 5, 30]));
  const values = call.leases.map(({ domain, token }) => `('${domain}', ${token}, ${call.began})`);
  const insert = `insert into ledger (domain, token, began) values ${values.join(', ')}`;
  const work = async (query: Query): Promise<void> => {
    for (const each of call.leases) {
      const [row] = await query(
        `select count(*) as n from ledger where domain = '${each.domain}' and token < ${each.token}`,
      );
      call.reads.push({ lease: each, earlier: Number(row?.['n']) });
    }
    await pause();
    if (call.kind !== 'read') await query(insert);
    await pause();
    if (call.kind === 'crash') await crash();
    if (call.kind === 'throw') throw new Error('the work failed');
    if (call.kind === 'disconnect') await query(subject.disconnect);
  };
  const write = (query: Query) => query(insert);
  const statements = (...list: string[]) =>
    subject.session(async (query) => {
      for (const statement of list) await query(statement).then(pause);
    });

  await pause();
  switch (call.kind) {
    case 'unfenced':
      return statements(insert);
    case 'maintenance':
      return statements(subject.maintenance, insert);
    case 'evasion':
      return subject.session(async (query) => {
        for (const sql of pick(random, subject.evasions?.(lease, other, call.began) ?? [])) await query(sql);
      });
    case 'other domain':
      return guard.fenced([other], write);
    case 'shared':
      return guard.fenced([{ ...lease, shared: true }, other], write);
    case 'other issuer':
      return guard.fenced([{ ...lease, token: BigInt(call.began), cluster: 'staging' }], write);
    case 'write':
      return guard.write(lease, insert);
    case 'advance':
      return statements(...subject.begin(level), subject.advance(lease), insert, 'commit');
    case 'program':
    case 'unraised program':
      return subject.program?.(lease, call.kind === 'program', work);
    case 'overtaken':
      // A framework's transaction can take its snapshot long before the fence.
      return subject.session(async (query) => {
        for (const sql of [...subject.begin('repeatable read'), 'select 1 from ledger where id = 0']) await query(sql);
        await overtake();
        for (const sql of [subject.advance(lease), insert, 'commit']) await query(sql);
      });
    case 'fenced':
    case 'two leases':
    case 'read':
    case 'throw':
    case 'disconnect':
    case 'crash':
      return guard.fenced(call.leases, work);
    case 'prune':
      return subject.prune(lease.domain.slice(0, -1));
  }
}
