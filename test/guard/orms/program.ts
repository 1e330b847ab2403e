/** Draws ORM programs from a seed, and writes them in the language that the interpreters read. */
import { createRandom, nextInt, type Random } from '../../../src/base/random.js';

/** A table and an id. Only the table `versioned` is mapped with a version column. */
export const ROWS = ['versioned 1', 'versioned 2', 'plain 1'] as const;
export type Row = (typeof ROWS)[number];

export const COLUMNS = ['balance', 'state'] as const;
export type Column = (typeof COLUMNS)[number];

/**
 * - `keeping` calls `fenced`, and keeps its entities after a commit.
 * - `expiring` calls `fenced`, and expires them, as SQLAlchemy does by default.
 * - `joined` owns its transactions, and calls `fence` or `advance` in them.
 */
export type SessionKind = 'keeping' | 'expiring' | 'joined';

/**
 * How a program gets an entity. `held` takes the object that the program already has, and `get` asks for it by its key.
 * If the program has no object yet, `held` and `refresh` work like `get`.
 */
export type Access = 'held' | 'get' | 'query' | 'refresh';

/** Gets an entity, and then reads a column, adds `value` to it, or sets it to `value`. */
export interface Use {
  readonly row: Row;
  readonly access: Access;
  /** Whether the access reads `for update`. */
  readonly locks: boolean;
  readonly action: 'read' | 'add' | 'set';
  readonly column: Column;
  readonly value: number;
}

export type Step =
  /** Takes the next lease. */
  | { readonly kind: 'acquire' }
  /** Another writer adds 1 to a column, with plain SQL under the current lease. */
  | { readonly kind: 'sql'; readonly row: Row; readonly column: Column; readonly raisesVersion: boolean }
  /** A session reads between two calls. */
  | { readonly kind: 'outside'; readonly session: number; readonly uses: readonly Use[] }
  /** A session makes one guarded call. After a failure, it drops its entities. */
  | { readonly kind: 'call'; readonly session: number; readonly uses: readonly Use[] };

export interface Program {
  readonly seed: number;
  readonly sessions: readonly SessionKind[];
  readonly steps: readonly Step[];
}

export function isVersioned(row: Row): boolean {
  return row.startsWith('versioned');
}

/** A choice that is listed twice is twice as likely. */
function pick<Choice>(random: Random, choices: readonly Choice[]): Choice {
  const choice = choices[nextInt(random, 0, choices.length - 1)];
  if (choice === undefined) throw new Error('There is nothing to choose from.');
  return choice;
}

/** One row gets most of the work, so that the sessions meet. */
function drawRow(random: Random, busyRow: Row): Row {
  return pick(random, [busyRow, busyRow, busyRow, ...ROWS]);
}

/** The uses of a call have different rows, so the time at which the ORM flushes does not matter. */
function drawUses(random: Random, busyRow: Row): Use[] {
  const rows = new Set(Array.from({ length: nextInt(random, 1, 2) }, () => drawRow(random, busyRow)));
  return [...rows].map((row) => {
    const access = pick<Access>(random, ['held', 'held', 'get', 'query', 'query', 'refresh']);
    const locks = access !== 'held' && pick(random, [true, false]);
    const action = pick(random, ['read', 'add', 'set'] as const);
    // With so few values, an assignment often equals the entity's old value or the row's current one.
    const value = action === 'set' ? nextInt(random, 0, 2) : 1;
    return { row, access, locks, action, column: pick(random, COLUMNS), value };
  });
}

function drawSteps(random: Random, sessionCount: number, busyRow: Row): Step[] {
  const session = nextInt(random, 0, sessionCount - 1);
  const [row, column] = [drawRow(random, busyRow), pick(random, COLUMNS)];
  const sql: Step = { kind: 'sql', row, column, raisesVersion: nextInt(random, 1, 4) > 1 };
  const access = pick<Access>(random, ['held', 'get', 'query', 'refresh']);
  const read: Use = { row, access, locks: false, action: 'read', column, value: 0 };
  const outside: Step = { kind: 'outside', session, uses: [read] };
  const call: Step = { kind: 'call', session, uses: drawUses(random, busyRow) };
  const writeOfEarlierLease: Step[] = [{ kind: 'acquire' }, sql, { kind: 'acquire' }];
  const calls = Array.from({ length: 7 }, () => [call]);
  return pick(random, [...calls, [sql], [sql], [outside], [outside], writeOfEarlierLease]);
}

export function drawProgram(seed: number, kinds: readonly SessionKind[]): Program {
  const random = createRandom(seed);
  const sessions = Array.from({ length: nextInt(random, 1, 3) }, () => pick(random, kinds));
  const busyRow = pick(random, ROWS);
  const steps = Array.from({ length: nextInt(random, 4, 12) }, () => drawSteps(random, sessions.length, busyRow));
  return { seed, sessions, steps: steps.flat() };
}

function textOf({ row, access, locks, action, column, value }: Use): string {
  return [row, access, locks ? 'locked' : 'unlocked', action, column, value].join(' ');
}

function lineOf(step: Step): string {
  if (step.kind === 'acquire') return 'acquire';
  if (step.kind === 'sql') {
    const [table, id] = step.row.split(' ');
    const version = step.raisesVersion ? ', version = version + 1' : '';
    return `sql update ${table} set ${step.column} = ${step.column} + 1${version} where id = ${id}`;
  }
  return `${step.kind} ${step.session} ${step.uses.map(textOf).join(', ')}`;
}

/**
 * Returns a line that starts the program, and then one line for each step:
 *
 *     start 17 keeping expiring
 *     call 0 versioned 1 get unlocked read balance 1, plain 1 query locked set state 2
 */
export function linesOf({ seed, sessions, steps }: Program): string[] {
  return [`start ${seed} ${sessions.join(' ')}`, ...steps.map(lineOf)];
}
