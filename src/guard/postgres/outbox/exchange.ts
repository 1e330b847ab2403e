/** The dispatcher's transaction, which records finished deliveries and claims new ones. */
import { errorMessage } from '../../../base/error-message.js';
import { leasesJson } from '../../core/fenced-sql.js';
import { GuardError } from '../../core/guard-error.js';
import { showsReadOnly } from '../../core/read-only.js';
import { SetupError } from '../../core/sql-errors.js';
import type { FencedLease } from '../../core/types.js';
import { borrow, watchUntilGivenBack } from '../borrow.js';
import {
  codeOf,
  CONTENTION,
  type FencedTransaction,
  literal,
  type PostgresConnection,
  type PostgresPool,
  type PostgresResult,
  withSetupAdvice,
} from '../transaction.js';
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
  /** All domains that still have a delivery in flight under this lease, if the caller knows them. */
  readonly busy?: readonly string[];
}

export interface Response {
  readonly claimed: readonly Claimed[];
  readonly parked: readonly ParkedMessage[];
}

interface Terms {
  readonly lease: FencedLease;
  readonly limitMs: number;
  readonly abandoned: AbortSignal | undefined;
}

export const ISOLATION = 'read committed';

/** The SQLSTATE classes of a lost connection, a standby, contention, a lack of resources, a shutdown and an I/O error. */
const PASSING_CLASSES = ['08', '25', '40', '53', '55', '57', '58'];
/** An untrusted certificate, a missing password and a server without TLS have no SQLSTATE either. */
const TLS_CODES = /CERT|^UNABLE_TO_VERIFY/;
const SETUP_TEXTS = /^SASL:|does not support SSL/;

/** An SQL expression that fails on an older schema, which would ignore some options and so never delete a message. */
export const REQUIRE_SCHEMA = "'fencing.outbox_delete'::regproc";

/** After these errors the transaction has changed nothing, and `fenced` can repeat it or name the reason. */
const LEFT_TO_FENCED = ['FT009', ...CONTENTION];

/** Each mark copies the report of parked messages. If the marks shared one, a thousand could exceed the time limit. */
const CLEAR_PARKED = "set local fencing.outbox_parked = '[]'";
const READ_PARKED = "select current_setting('fencing.outbox_parked') as parked";

/** Runs an exchange in a transaction that has passed its fence. */
export async function exchange(tx: FencedTransaction, rules: Rules, request: Request): Promise<Response> {
  return responseOf(await resultsOf(tx, statementsOf(rules, request)));
}

/**
 * Runs an exchange as a whole transaction in one round trip. Returns undefined, with nothing changed, unless the fence
 * already has the lease's token. Throws if `abandoned` aborts before the transaction is sent.
 */
export async function exchangeAtOnce(
  pool: PostgresPool,
  { lease, limitMs, abandoned }: Terms,
  rules: Rules,
  request: Request,
): Promise<Response | undefined> {
  const statements = [
    `begin isolation level ${ISOLATION}`,
    `select from fencing.start_batch(${limitMs}, ${literal(leasesJson([lease]))})`,
    ...statementsOf(rules, request),
    'commit',
  ];
  const connection = await borrow(pool);
  const state = { reusable: true };
  const lost = (): void => {
    state.reusable = false;
  };
  const giveBack = watchUntilGivenBack(connection, lost);
  try {
    abandoned?.throwIfAborted();
    const results = await resultsOf(connection, statements);
    return responseOf(results.slice(0, -1));
  } catch (error) {
    await connection.query('rollback').catch(lost);
    if (LEFT_TO_FENCED.includes(codeOf(error) ?? '')) return undefined;
    if (showsReadOnly(error)) state.reusable = false;
    throw error;
  } finally {
    giveBack(state);
  }
}

function statementsOf(rules: Rules, { results, claim }: Request): string[] {
  const { queue, maxAttempts, retryForMs, keepOrder } = rules;
  const delivered = results.filter(({ failure }) => failure === undefined).map(({ claimed }) => claimed.id);
  return [
    ...results.flatMap((result) => markOfFailure(rules, result)),
    setOptions({
      delivered: delivered.join(' '),
      busy: claim?.busy,
      resume: claim?.busy !== undefined,
      large_rows: claim?.large,
      keep_order: keepOrder,
      retry_for_ms: retryForMs,
    }),
    `select id::text, domain, token::text, payload::text as json, attempt::text
      from fencing.outbox_claim(${literal(queue)}, ${claim?.wanted ?? 0}, ${maxAttempts})`,
    `${READ_PARKED}, ${REQUIRE_SCHEMA}`,
  ];
}

function markOfFailure({ queue, maxAttempts }: Rules, { claimed, failure }: Result): string[] {
  if (failure === undefined) return [];
  const { error, park, retryAfterMs, pauseMs } = failure;
  return [
    setOptions({ attempt: claimed.attempt, retry_after_ms: retryAfterMs, pause_ms: pauseMs }),
    `select fencing.outbox_mark(${literal(queue)}, ${literal(claimed.id)}, ${literal(error)}, ${park ? 0 : maxAttempts})`,
    READ_PARKED,
    CLEAR_PARKED,
  ];
}

async function resultsOf(
  session: Pick<PostgresConnection, 'query'>,
  statements: readonly string[],
): Promise<readonly PostgresResult[]> {
  // The driver returns an array of results for a multi-statement query.
  return (await withSetupAdvice(session.query(statements.join('; ')))) as unknown as readonly PostgresResult[];
}

function responseOf(results: readonly PostgresResult[]): Response {
  const reports = results.map(({ rows }) => rows[0]?.['parked']).filter((report) => typeof report === 'string');
  return {
    claimed: results.at(-2)?.rows as unknown as readonly Claimed[],
    parked: reports.flatMap((report) => JSON.parse(report) as ParkedMessage[]),
  };
}

export function setOptions(options: object): string {
  return `set local fencing.outbox_options = ${literal(JSON.stringify(options))}`;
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
