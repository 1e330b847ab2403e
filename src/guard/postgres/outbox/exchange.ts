/** The dispatcher's transaction, which records finished deliveries and claims new ones. */
import { errorMessage } from '../../../base/error-message.js';
import { GuardError } from '../../core/guard-error.js';
import { SetupError } from '../../core/sql-errors.js';
import { codeOf, type FencedTransaction, literal, type PostgresResult, withSetupAdvice } from '../transaction.js';
import type { ParkedMessage } from './types.js';

/** A row from `fencing.outbox_claim`. The query casts all columns to text, so the driver's parsers do not matter. */
export interface Claimed extends Readonly<Record<'id' | 'domain' | 'token' | 'attempt', string>> {
  /** Null for a large payload, which must be read separately. */
  readonly json: string | null;
}

export interface Result {
  readonly claimed: Claimed;
  readonly failure?: {
    readonly error: string;
    readonly park: boolean;
    readonly retryAfterMs: number;
    readonly pauseMs: number;
  };
}

export interface Rules {
  readonly queue: string;
  readonly maxAttempts: number;
  readonly retryForMs: number | undefined;
  readonly keepOrder: boolean;
}

export interface Request {
  readonly results: readonly Result[];
  /** Without this, the transaction only records the results. */
  readonly claim?: Claim | undefined;
}

export interface Claim {
  /** The number of messages. A claim of none still shows that the queue has a dispatcher. */
  readonly wanted: number;
  /** How many of them may be large. */
  readonly large: number;
  /** The domains that still have a delivery in flight. */
  readonly busy: readonly string[];
}

export interface Response {
  readonly claimed: readonly Claimed[];
  readonly parked: readonly ParkedMessage[];
}

/** The SQLSTATE classes of a lost connection, a standby, contention, a lack of resources, a shutdown and an I/O error. */
const PASSING_CLASSES = ['08', '25', '40', '53', '55', '57', '58'];
/** An untrusted certificate, a missing password and a server without TLS have no SQLSTATE either. */
const TLS_CODES = /CERT|^UNABLE_TO_VERIFY/;
const SETUP_TEXTS = /^SASL:|does not support SSL/;

/** An SQL condition. A schema without this function would ignore some of the dispatcher's options, such as a pause. */
export const IS_SCHEMA_CURRENT = "to_regproc('fencing.outbox_stalls') is not null";

export async function exchange(tx: FencedTransaction, rules: Rules, request: Request): Promise<Response> {
  const { queue, maxAttempts, retryForMs, keepOrder } = rules;
  const { results, claim } = request;
  const statements = [
    ...results.map((result) => markOf(rules, result)),
    setOptions({ busy: claim?.busy, large_rows: claim?.large, keep_order: keepOrder, retry_for_ms: retryForMs }),
    `select id::text, domain, token::text, payload::text as json, attempt::text
      from fencing.outbox_claim(${literal(queue)}, ${claim?.wanted ?? 0}, ${maxAttempts}) where ${String(claim !== undefined)}`,
    `select coalesce(nullif(current_setting('fencing.outbox_parked', true), ''), '[]') as parked
      where ${IS_SCHEMA_CURRENT}`,
  ];
  // The driver returns an array of results for a multi-statement query.
  const answers = (await withSetupAdvice(tx.query(statements.join('; ')))) as unknown as readonly PostgresResult[];
  const claimed = answers.at(-2)?.rows as unknown as readonly Claimed[];
  const report = answers.at(-1)?.rows[0];
  if (report === undefined) throw outdatedSchemaError();
  return { claimed, parked: JSON.parse(String(report['parked'])) as ParkedMessage[] };
}

export function outdatedSchemaError(): SetupError {
  const message = 'the fencing schema is too old for this dispatcher: run fencepost fence migrate --grant ROLE';
  return new SetupError('NOT_MIGRATED', message, undefined);
}

function markOf({ queue, maxAttempts }: Rules, { claimed, failure }: Result): string {
  const message = `${literal(queue)}, ${literal(claimed.id)}`;
  if (failure === undefined) return `select fencing.outbox_mark(${message})`;
  const options = setOptions({ retry_after_ms: failure.retryAfterMs, pause_ms: failure.pauseMs });
  return `${options}; select fencing.outbox_mark(${message}, ${literal(failure.error)}, ${failure.park ? 0 : maxAttempts})`;
}

/** Returns the request with errors that a database in any encoding can store. */
export function withAsciiErrors(request: Request): Request {
  const results = request.results.map(({ claimed, failure }) =>
    failure === undefined ? { claimed } : { claimed, failure: { ...failure, error: asciiOf(failure.error) } },
  );
  return { ...request, results };
}

/** Writes each character outside ASCII as its escape in JavaScript, except the mark of a shortened response. */
function asciiOf(text: string): string {
  return text
    .replaceAll('…', '...')
    .replace(/\P{ASCII}/gu, (character) => `\\u{${character.codePointAt(0)?.toString(16) ?? ''}}`);
}

export function setOptions(options: object): string {
  return `set local fencing.outbox_options = ${literal(JSON.stringify(options))}`;
}

/** Whether a database error can end by itself. The driver's errors for a lost connection have no SQLSTATE. */
export function mayPass(error: unknown): boolean {
  if (error instanceof SetupError || error instanceof TypeError) return false;
  if (error instanceof GuardError && error.code === 'UNSAFE_USE') return false;
  const code = codeOf(error) ?? '';
  if (TLS_CODES.test(code) || SETUP_TEXTS.test(errorMessage(error))) return false;
  // A system error such as EPIPE can have five characters too.
  const isSqlState = code.length === 5 && !code.startsWith('E');
  const sqlClass = code.slice(0, 2);
  return !isSqlState || PASSING_CLASSES.includes(sqlClass);
}
