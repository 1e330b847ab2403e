/** What an operator reads and changes in the outbox. */
import { fault, note } from '../../admin/findings.js';
import { ResourceError } from '../../admin/resource-error.js';
import type { Finding } from '../../admin/store.js';
import type { PostgresConnection } from './connection.js';

/** A queue is stuck if a message has waited this long. The alert rule has the same limit. */
const STUCK_SECONDS = 900;

export interface QueueStatus {
  readonly queue: string;
  readonly pending: number;
  /** The pending messages whose last attempt has failed. */
  readonly failing: number;
  readonly parked: number;
  readonly cancelled: number;
  /** The oldest pending message. */
  readonly oldest: { readonly id: string; readonly domain: string; readonly ageSeconds: number } | null;
}

export interface FailedMessage {
  readonly id: string;
  readonly domain: string;
  readonly state: 'pending' | 'parked' | 'cancelled';
  /** Whether later messages of the domain wait for this one. */
  readonly blocks: boolean;
  readonly attempts: number;
  readonly error: string | null;
}

/** A message that an operator has changed. A discarded one comes with its payload as JSON text. */
export interface ChangedMessage {
  readonly id: string;
  readonly domain: string;
  readonly payload?: string;
}

type Reader = Pick<PostgresConnection, 'query'>;

/** Returns the status of one queue, even an empty one, or else of all queues that have messages. */
export async function statusOf(db: Reader, queue?: string): Promise<readonly QueueStatus[]> {
  const rows = await db.query(
    `select queue, pending::float8, failing::float8, parked::float8, cancelled::float8,
      case when pending > 0 then json_build_object('id', oldest_id, 'domain', oldest_domain,
        'ageSeconds', greatest(floor(extract(epoch from oldest_age)), 0)) end as oldest
    from fencing.outbox_status($1)`,
    [queue ?? null],
  );
  if (queue === undefined || rows.length > 0) return rows as unknown as QueueStatus[];
  return [{ queue, pending: 0, failing: 0, parked: 0, cancelled: 0, oldest: null }];
}

/** A reason why messages are not being delivered. */
export interface Stall {
  readonly cause: string;
  /** The facts and the next step, for people. */
  readonly detail: string;
}

export const STALLS_UNKNOWN =
  'the causes of a stall need version 9 of the schema and a grant: run fencepost fence migrate --grant ROLE';

/** Returns null if the schema is too old to know, or the role may not ask. */
export async function stallsOf(db: Reader, queue: string): Promise<readonly Stall[] | null> {
  const [row] = await db.query("select has_function_privilege(to_regproc('fencing.outbox_stalls'), 'execute') as may");
  if (row?.['may'] !== true) return null;
  return (await db.query('select cause, detail from fencing.outbox_stalls($1)', [queue])) as unknown as Stall[];
}

export async function failuresOf(db: Reader, queue: string, limit: number): Promise<readonly FailedMessage[]> {
  return (await db.query('select * from fencing.outbox_failures($1, $2)', [
    queue,
    limit,
  ])) as unknown as FailedMessage[];
}

/** The messages that an operator selects without their ids. A producer asked for each cancellation, so `all` has none. */
const GROUPS = {
  all: "(state = 'parked' or state = 'pending' and error is not null)",
  parked: "state = 'parked'",
  cancelled: "state = 'cancelled'",
};

/** A group of messages, or their ids. */
export type Selection = keyof typeof GROUPS | readonly string[];

function statementOf(action: 'retry' | 'discard', selection: Selection): string {
  const isGroup = typeof selection === 'string';
  const where = `where queue = $1 and ${isGroup ? GROUPS[selection] : 'id = any($2)'}`;
  if (action === 'discard') return `delete from fencing.outbox ${where} returning id, domain, payload::text`;
  return `update fencing.outbox set state = 'pending', attempts = 0, give_up_at = null, retry_at = now()
    ${isGroup ? '' : ', cancel_if_superseded = false'} ${where} returning id, domain`;
}

/** Retries or discards messages. If an id is not in the queue, it throws and changes nothing. */
export function changeMessages(
  db: PostgresConnection,
  action: 'retry' | 'discard',
  queue: string,
  selection: Selection,
): Promise<readonly ChangedMessage[]> {
  const ids = typeof selection === 'string' ? undefined : selection;
  return db.transaction(async () => {
    const changed = (await db.query(
      statementOf(action, selection),
      ids ? [queue, ids] : [queue],
    )) as unknown as ChangedMessage[];
    const found = new Set(changed.map(({ id }) => id));
    const missing = ids?.filter((id) => !found.has(id)) ?? [];
    if (missing.length === 0) return changed;
    throw new ResourceError(
      'REFUSED',
      `nothing was changed: the queue ${queue} has no message ${missing.join(', ')}. It may have been delivered; ` +
        'run fencepost outbox status',
    );
  });
}

export async function diagnoseOutbox(db: Reader): Promise<readonly Finding[]> {
  const [row] = await db.query("select has_function_privilege(to_regproc('fencing.outbox_status'), 'execute') as may");
  // `outbox.sql` is optional, and an older schema has its own finding.
  if (row?.['may'] === null) return [];
  if (row?.['may'] === false)
    return [note('outbox-unchecked', 'outbox', 'this role may not call fencing.outbox_status: connect as the owner')];
  const findings: Finding[] = [];
  for (const { queue, pending, parked, oldest } of await statusOf(db)) {
    if (parked > 0) {
      // A program whose dispatcher passes parked messages may keep them on purpose.
      const [first] = await failuresOf(db, queue, 1);
      const finding = first?.blocks === true ? fault : note;
      findings.push(finding('outbox-parked', queue, `has ${parked} parked: run fencepost outbox status`));
    }
    if (oldest !== null && oldest.ageSeconds > STUCK_SECONDS) {
      const minutes = Math.floor(oldest.ageSeconds / 60);
      findings.push(
        fault(
          'outbox-stuck',
          queue,
          `has ${pending} pending, and the oldest has waited ${minutes} minutes: run fencepost outbox status`,
        ),
      );
    }
  }
  return findings;
}
