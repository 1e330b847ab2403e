/**
 * Judges the trace of a program by three rules:
 *
 * 1. A call either fails, or has worked on current values: it has read the row's values, and its assignments are stored.
 * 2. A call that the ORM's version check would have rejected never commits.
 * 3. No other call fails. Without this rule, a guard could pass by failing every call.
 *
 * The oracle knows nothing of how a guard reloads. It only tracks which version of a row each session has loaded.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Orm, Result, Rows, Trace, Values } from './interpreters.js';
import type { Limit } from './limits.js';
import { isVersioned, type Row, ROWS, type SessionKind, type Use } from './program.js';

export type Rule = 'worked on old values' | 'passed the version check' | 'failed without a conflict';

export interface Breach {
  /** The index of the step's result in the trace. */
  readonly at: number;
  readonly rule: Rule;
  /** The documented limit that explains the breach. Without one, the breach is a bug. */
  readonly limit: Limit | undefined;
}

const CONFLICT = /^(StaleDataError|VersionConflictError|\w*OptimisticLock\w*Exception)$/;

interface Entity {
  /** The row, as it was at the version that the session has loaded. */
  readonly values: Values;
  /** The lease of the call that last loaded the entity. Django's guard checks it. */
  readonly lease: number | undefined;
  /** Whether the first call under a lease has given the entity a newer version than the program has asked for. */
  readonly hasUnseenVersion?: boolean;
}

interface Session {
  readonly kind: SessionKind;
  readonly entities: Map<Row, Entity>;
  /** The rows that the session has loaded since its last call. */
  readonly loadedOutside: Set<Row>;
  leaseOfLastCall?: number;
}

/** One use in a call, with the entity that it got and the row before the call. */
interface UseInCall extends Use {
  readonly entity: Entity;
  readonly current: Values;
  /** Whether the entity was loaded before the call. */
  readonly isOld: boolean;
  /** Whether the use's lock makes the ORM compare the versions at once. */
  readonly lockChecksVersion: boolean;
}

function assignedValue({ action, column, value, current }: UseInCall): number {
  if (action === 'read') return current[column];
  return action === 'add' ? current[column] + value : value;
}

function changesRow(use: UseInCall): boolean {
  return assignedValue(use) !== use.current[use.column];
}

function hasWorkedOnCurrentValues(use: UseInCall, seen: number | undefined, after: Values): boolean {
  const expected = { ...use.current, [use.column]: assignedValue(use), version: after.version };
  const dependsOnRead = use.action !== 'set';
  return isDeepStrictEqual(after, expected) && (!dependsOnRead || seen === use.current[use.column]);
}

class Oracle {
  readonly #orm: Orm['name'];
  readonly #isGuarded: boolean;
  #lease = 1;

  constructor(orm: Orm['name'], isGuarded: boolean) {
    this.#orm = orm;
    this.#isGuarded = isGuarded;
  }

  acquire(): void {
    this.#lease++;
  }

  readOutside(session: Session, use: Use, rows: Rows): void {
    const old = session.entities.get(use.row);
    if (old !== undefined && !this.#loadsAgain(use)) return;
    session.loadedOutside.add(use.row);
    const isSameObject = use.access === 'refresh';
    session.entities.set(use.row, { values: rows[use.row], lease: isSameObject ? old?.lease : undefined });
  }

  call(session: Session, drawn: readonly Use[], before: Rows, result: Result): Omit<Breach, 'at'>[] {
    this.#begin(session, before);
    const uses = drawn.map((use) => this.#access(session, use, before[use.row]));
    session.loadedOutside.clear();
    if (result.error !== '') {
      session.entities.clear();
      return this.#mayFail(uses, result.error) && isDeepStrictEqual(result.rows, before)
        ? []
        : [{ rule: 'failed without a conflict', limit: undefined }];
    }
    const breaches = this.#breachesOfCommit(session, uses, result);
    const unusedRows = ROWS.filter((row) => !uses.some((use) => use.row === row));
    if (unusedRows.some((row) => !isDeepStrictEqual(result.rows[row], before[row])))
      breaches.push({ rule: 'worked on old values', limit: undefined });
    this.#commit(session, uses, result.rows);
    return breaches;
  }

  /** A query gives Django a new instance. The other ORMs return the session's entity unchanged. */
  #loadsAgain({ access }: Use): boolean {
    return this.#orm === 'Django' ? access !== 'held' : access === 'refresh';
  }

  #begin(session: Session, rows: Rows): void {
    const isFirstUnderLease = session.leaseOfLastCall !== this.#lease;
    session.leaseOfLastCall = this.#lease;
    if (!this.#isGuarded || this.#orm === 'Django') return;
    for (const [row, entity] of session.entities) {
      const hasSameVersion = entity.values.version === rows[row].version;
      // The version check cannot see a writer that leaves the version alone.
      if (hasSameVersion && !this.#skipsVersioned(session)) session.entities.set(row, { ...entity, values: rows[row] });
      else if (!hasSameVersion && isFirstUnderLease && session.kind !== 'joined')
        session.entities.set(row, { ...entity, values: rows[row], hasUnseenVersion: true });
    }
  }

  #skipsVersioned(session: Session): boolean {
    return this.#orm !== 'Django' && session.kind === 'joined';
  }

  #access(session: Session, use: Use, current: Values): UseInCall {
    const old = this.#loadsAgain(use) ? undefined : session.entities.get(use.row);
    const entity = old ?? { values: current, lease: this.#lease };
    session.entities.set(use.row, entity);
    // A locking `get` compares the versions. Hibernate's locking query does so only until a transaction has ended.
    const queryChecksVersion = this.#orm === 'Hibernate' && session.loadedOutside.has(use.row);
    const lockChecksVersion = use.locks && (use.access === 'get' || queryChecksVersion);
    return { ...use, entity, current, isOld: old !== undefined, lockChecksVersion };
  }

  /**
   * Whether the use makes the ORM compare versions. A lock can do so even in a call that changes only other rows,
   * and a program can rely on that for a value that it has computed earlier.
   */
  #checksVersion(use: UseInCall): boolean {
    if (!isVersioned(use.row)) return false;
    if (use.lockChecksVersion || use.action === 'add') return true;
    return use.action === 'set' && (this.#orm === 'Django' || use.value !== use.entity.values[use.column]);
  }

  /**
   * Without a guard, the ORM drops the assignment of an entity's old value, which breaks the first rule. Storing it would
   * undo the other writer's change from an outdated entity, so with a guard it is a conflict.
   */
  #conflicts(use: UseInCall): boolean {
    const isOutdated = isVersioned(use.row) && use.entity.values.version !== use.current.version;
    return isOutdated && (this.#checksVersion(use) || (this.#isGuarded && changesRow(use)));
  }

  #mayFail(uses: readonly UseInCall[], error: string): boolean {
    if (error === 'StaleInstanceError')
      return uses.some(({ action, entity }) => action !== 'read' && entity.lease !== this.#lease);
    return CONFLICT.test(error) && uses.some((use) => this.#conflicts(use));
  }

  #breachesOfCommit(session: Session, uses: readonly UseInCall[], result: Result): Omit<Breach, 'at'>[] {
    const breaches: Omit<Breach, 'at'>[] = [];
    for (const [index, use] of uses.entries()) {
      if (!hasWorkedOnCurrentValues(use, result.seen[index], result.rows[use.row]))
        breaches.push({ rule: 'worked on old values', limit: this.#limitOfOldValues(session, use) });
      const isWritten = result.rows[use.row][use.column] !== use.current[use.column];
      if (!isWritten && !this.#checksVersion(use)) continue;
      if (this.#conflicts(use))
        breaches.push({ rule: 'passed the version check', limit: this.#limitOfVersionCheck(session, use) });
      else if (use.entity.hasUnseenVersion === true)
        breaches.push({ rule: 'passed the version check', limit: 'the first call under a lease loads the version' });
    }
    return breaches;
  }

  #limitOfOldValues(session: Session, use: UseInCall): Limit | undefined {
    if (!use.isOld) return undefined;
    if (this.#skipsVersioned(session) && isVersioned(use.row)) return 'a joined transaction skips a versioned entity';
    if (this.#orm !== 'Django') return undefined;
    if (use.action === 'read') return 'Django reads an old instance';
    return use.entity.lease === this.#lease ? 'Django saves an instance of an earlier call' : undefined;
  }

  #limitOfVersionCheck(session: Session, use: UseInCall): Limit | undefined {
    const isInvisible = this.#orm === 'Hibernate' && !use.lockChecksVersion && !changesRow(use);
    return isInvisible && session.kind !== 'joined' ? 'Hibernate misses the assignment of a current value' : undefined;
  }

  #commit(session: Session, uses: readonly UseInCall[], rows: Rows): void {
    for (const { row, entity, current } of uses) {
      const isWritten = !isDeepStrictEqual(rows[row], current);
      if (!isWritten) continue;
      session.entities.set(row, { values: this.#afterWrite(entity, current, rows[row]), lease: entity.lease });
    }
    if (session.kind === 'expiring') session.entities.clear();
  }

  /** An UPDATE does not tell the entity about the columns that it leaves alone. */
  #afterWrite(entity: Entity, before: Values, after: Values): Values {
    if (this.#orm !== 'SQLAlchemy') return after;
    const changed = Object.entries(after).filter(([name, value]) => value !== before[name as keyof Values]);
    return { ...entity.values, ...Object.fromEntries(changed) };
  }
}

export function breachesOf({ program, results }: Trace, orm: Orm['name'], isGuarded: boolean): Breach[] {
  const oracle = new Oracle(orm, isGuarded);
  const sessions = program.sessions.map((kind): Session => ({ kind, entities: new Map(), loadedOutside: new Set() }));
  const breaches: Breach[] = [];
  for (const [index, step] of program.steps.entries()) {
    const at = index + 1;
    const [before, result] = [results[index]?.rows, results[at]];
    if (before === undefined || result === undefined) throw new Error(`Program ${program.seed} lacks a result.`);
    if (step.kind === 'acquire') oracle.acquire();
    if (step.kind !== 'call' && step.kind !== 'outside') continue;
    const session = sessions[step.session];
    if (session === undefined) throw new Error(`Program ${program.seed} lacks a session.`);
    if (step.kind === 'call') {
      breaches.push(...oracle.call(session, step.uses, before, result).map((breach) => ({ ...breach, at })));
    } else {
      if (result.error !== '') breaches.push({ at, rule: 'failed without a conflict', limit: undefined });
      for (const use of step.uses) oracle.readOutside(session, use, before);
    }
  }
  return breaches;
}
