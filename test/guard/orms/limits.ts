/** The cases in which no guard can keep the oracle's rules without rejecting a correct program. The manual has each. */
import type { Orm } from './interpreters.js';

interface Description {
  readonly orms: readonly Orm['name'][];
  /** A part of the warning that the guard must log, if the guard can notice the case. */
  readonly warning?: string;
}

export const LIMITS = {
  /**
   * The previous holder has usually written, and `balance += 10` in the first call must still commit. No guard can tell
   * that assignment from one whose value was computed before the call.
   */
  'the first call under a lease loads the version': {
    orms: ['SQLAlchemy', 'Hibernate'],
    warning: 'with a newer version',
  },
  /**
   * Hibernate finds changes by comparing values. After the reload, a call that assigns the row's current value looks
   * like one that never uses the entity, which must commit. Without the reload, a call could read old values.
   */
  'Hibernate misses the assignment of a current value': {
    orms: ['Hibernate'],
    warning: 'has changed the version',
  },
  /**
   * In Java, a reload would bring the previous limit to programs whose version check has always been complete. In both
   * languages, it would read another tenant's row in a program that sets its tenant after the fence.
   */
  'a joined transaction skips a versioned entity': { orms: ['SQLAlchemy', 'Hibernate'] },
  /** Django keeps no list of its instances, and has no signal for a read. */
  'Django reads an old instance': { orms: ['Django'] },
  /** The save is correct unless the row has changed, and the instance does not record the values that it has loaded. */
  'Django saves an instance of an earlier call': { orms: ['Django'], warning: 'loaded in an earlier block' },
} as const satisfies Record<string, Description>;

export type Limit = keyof typeof LIMITS;

export function limitsOf(orm: Orm['name']): [name: string, description: Description][] {
  return Object.entries<Description>(LIMITS).filter(([, { orms }]) => orms.includes(orm));
}
