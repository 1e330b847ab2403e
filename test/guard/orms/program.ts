/** Draws ORM programs from a seed. README.md says how an interpreter runs each part. */
import { createRandom, nextInt, type Random } from '../../../src/base/random.js';

/** An ORM that has a version check maps `versioned` with it. */
export const TABLES = ['plain', 'versioned'] as const;
export type Table = (typeof TABLES)[number];

export type SessionKind = 'fresh' | 'kept' | 'expiring' | 'joined';

/** What a library offers, and so what its programs may draw. */
export interface Features {
  readonly sessions: readonly SessionKind[];
  /** Whether a session keeps the entities that it has loaded. */
  readonly keepsEntities: boolean;
  /** Whether the guard can tell where an entity was loaded. Otherwise an old object is like a value in a variable. */
  readonly tracksEntities: boolean;
  /** The kinds of sessions whose work gets a handle of its own, which a parallel branch can keep. */
  readonly branches: readonly SessionKind[];
  readonly hasCache: boolean;
  readonly hasTimeout: boolean;
}

export interface Session {
  readonly kind: SessionKind;
  readonly hasCache: boolean;
  /** The driver's own limit for a statement, or 0. */
  readonly timeoutMs: number;
}

export type Access = 'get' | 'query' | 'locked' | 'held';

export type Action =
  | { readonly do: 'read'; readonly table: Table; readonly access: Access }
  | { readonly do: 'add'; readonly table: Table; readonly access: Access; readonly variant: number }
  | { readonly do: 'sql'; readonly text: string }
  | { readonly do: 'branch'; readonly when: 'racing' | 'late'; readonly text: string }
  | { readonly do: 'nested'; readonly text: string }
  | { readonly do: 'throw' };

export interface Call {
  readonly kind: 'call';
  readonly session: number;
  readonly lease: 'current' | 'stale' | 'shared';
  readonly actions: readonly Action[];
  /** The name of the fault that the actions inject. */
  readonly fault: Fault;
}

export type Step =
  /** Takes the next lease. */
  | { readonly kind: 'acquire' }
  /** Another writer adds 100 to the row, with plain SQL under the current lease. */
  | { readonly kind: 'write'; readonly table: Table }
  /** A session reads the row between two calls. */
  | { readonly kind: 'read'; readonly session: number; readonly table: Table }
  | Call;

export interface Program {
  /** Also the id of the program's row in each table. */
  readonly seed: number;
  readonly isolation: 'read committed' | 'repeatable read';
  readonly sessions: readonly Session[];
  readonly steps: readonly Step[];
}

const TIMEOUT_MS = 60;
const THROW: Action = { do: 'throw' };
const sql = (text: string): Action => ({ do: 'sql', text });

/** For each fault, the actions that follow the work's first use of a row. `stray` is a write that must never commit. */
const FAULTS = {
  none: () => [],
  'an error of the work': () => [THROW],
  'an error of the database': () => [sql('select 1 / 0')],
  // The statement outlasts the rollback's timeout too.
  'a timeout': () => [sql(`select pg_sleep(${(2.5 * TIMEOUT_MS) / 1_000}) is null`), THROW],
  'a lost connection': () => [sql('select pg_terminate_backend(pg_backend_pid())')],
  'a lost commit': () => [sql("insert into at_commit values ('terminate')")],
  'a lost response': () => [sql("insert into at_commit values ('drop the response')")],
  'a commit by the work': () => [sql('commit'), THROW],
  'a nested call': (stray: string) => [{ do: 'nested', text: stray }, THROW],
  'a racing branch': (stray: string) => [{ do: 'branch', when: 'racing', text: stray }, THROW],
  'a late branch': (stray: string) => [{ do: 'branch', when: 'late', text: stray }],
} satisfies Record<string, (stray: string) => Action[]>;

export type Fault = keyof typeof FAULTS;

/** A choice that is listed twice is twice as likely. */
function pick<Choice>(random: Random, choices: readonly Choice[]): Choice {
  const choice = choices[nextInt(random, 0, choices.length - 1)];
  if (choice === undefined) throw new Error('There is nothing to choose from.');
  return choice;
}

const oneIn = (random: Random, count: number): boolean => nextInt(random, 1, count) === 1;

function drawSession(random: Random, features: Features): Session {
  const kind = pick(random, features.sessions);
  // A framework sends its own rollback, so no guard takes part in one that times out.
  const hasTimeout = features.hasTimeout && kind !== 'joined' && oneIn(random, 8);
  return { kind, hasCache: features.hasCache && oneIn(random, 8), timeoutMs: hasTimeout ? TIMEOUT_MS : 0 };
}

function drawFault(random: Random, features: Features, session: Session): Fault {
  if (session.timeoutMs > 0 && oneIn(random, 2)) return 'a timeout';
  if (!oneIn(random, 3)) return 'none';
  const errors = ['an error of the work', 'an error of the database'] as const;
  const losses = ['a lost connection', 'a lost commit', 'a lost response'] as const;
  // A joined transaction belongs to the program, which may commit it and begin others.
  const misuse = session.kind === 'joined' ? [] : (['a commit by the work', 'a nested call'] as const);
  const branches = features.branches.includes(session.kind) ? (['a racing branch', 'a late branch'] as const) : [];
  return pick<Fault>(random, [...errors, ...losses, ...misuse, ...branches]);
}

function drawUse(random: Random, features: Features, table: Table): Action {
  const access = pick<Access>(random, ['get', 'query', 'locked']);
  if (oneIn(random, 4)) return { do: 'read', table, access };
  const isHeld = features.tracksEntities && oneIn(random, 4);
  return { do: 'add', table, access: isHeld ? 'held' : access, variant: nextInt(random, 0, 5) };
}

function drawCall(random: Random, features: Features, seed: number, session: Session): Omit<Call, 'session'> {
  const [first, second] = pick(random, [TABLES, ['versioned', 'plain'] as const]);
  const fault = drawFault(random, features, session);
  const stray = `update ${second} set balance = balance + 10000 where id = ${seed}`;
  const last = oneIn(random, 2) ? [drawUse(random, features, second)] : [];
  const actions = [drawUse(random, features, first), ...FAULTS[fault](stray), ...last];
  const lease = oneIn(random, 8) ? pick(random, ['stale', 'shared'] as const) : 'current';
  return { kind: 'call', lease, actions, fault };
}

function drawSteps(random: Random, features: Features, seed: number, sessions: readonly Session[]): Step[] {
  const [session, settings] = pick(random, [...sessions.entries()]);
  const table = pick(random, TABLES);
  const call: Step = { ...drawCall(random, features, seed, settings), session };
  const [read, write]: [Step, Step] = [
    { kind: 'read', session, table },
    { kind: 'write', table },
  ];
  const handoff: Step[] = [write, { kind: 'acquire' }];
  return pick(random, [[call], [call], [call], [...handoff, call], [read, call], [read, ...handoff, call], [write]]);
}

export function drawProgram(seed: number, features: Features): Program {
  const random = createRandom(seed);
  const isolation = oneIn(random, 4) ? 'repeatable read' : 'read committed';
  const sessions = Array.from({ length: nextInt(random, 1, 2) }, () => drawSession(random, features));
  const steps = Array.from({ length: nextInt(random, 2, 5) }, () => drawSteps(random, features, seed, sessions));
  return { seed, isolation, sessions, steps: steps.flat() };
}
