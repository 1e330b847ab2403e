/** The log of a node: one JSON line per event on standard error. No other part of a node writes there. */
import { fstatSync, write, writeSync } from 'node:fs';
import { destination, type DestinationStream, pino } from 'pino';
import { AuditQueue } from './audit-queue.js';

/** The structured fields of a log line. Values are scalars, so that they are easy to search for. */
export type LogFields = Readonly<Record<string, string | number | boolean>>;

/** The lowest level that is written. `audit` lines are always written. */
export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/**
 * The logger of a node. All levels except `debug` and `audit` are written synchronously, so the last line before a fatal error is
 * never lost.
 */
export interface Log {
  /** Whether `debug` lines are written. Code that runs for every call checks this before it builds a line. */
  readonly debugging: boolean;
  /**
   * Logs a detail for troubleshooting. There may be several for each call, so they are written asynchronously and
   * dropped if the reader falls behind. They have their own queue, and never displace an audit line.
   */
  debug(message: string, fields?: LogFields): void;
  /** Logs a normal event that an operator wants to see once. */
  info(message: string, fields?: LogFields): void;
  /** Logs a problem that the node tolerates. */
  warn(message: string, fields?: LogFields): void;
  /** Logs a problem that needs an operator. */
  error(message: string, fields?: LogFields): void;
  /**
   * Logs an audit event, such as a lost lease, a forced release or a bootstrap. The line is written asynchronously (see
   * {@link AuditQueue}). If the reader falls behind, `detail` lines (grants and releases) are dropped first.
   */
  audit(message: string, fields?: LogFields, detail?: boolean): void;
  /** Resolves when all queued lines are written, after {@link FLUSH_MS} at the latest. */
  flush(): Promise<void>;
  /** Writes the queued lines synchronously, before the process exits on a fatal error. */
  flushNow(): void;
}

/** Bounds the final flush, so that a stalled reader cannot keep the node from stopping. */
const FLUSH_MS = 1_000;
/** Above `error`, so that no level hides it. */
const AUDIT = 70;
const STANDARD_ERROR = 2;
const JOURNAL_PRIORITIES: Readonly<Record<string, string>> = { error: '<3>', warn: '<4>' };
/** The delay between attempts to write to a full pipe. */
const FULL_PIPE_MS = 20;

interface QueuedLine {
  readonly unixMs: number;
  readonly message: string;
  readonly fields: LogFields;
}

/** Creates a log that adds the `base` fields (the node id) to every line. Tests replace standard error with `to`. */
export function createLog(level: LogLevel, base: LogFields, to?: DestinationStream): Log {
  const logger = createLogger(level, base, Date.now, to ?? standardError());
  let line: QueuedLine = { unixMs: 0, message: '', fields: {} };
  let text = '';
  const formatter = createLogger(level, base, () => line.unixMs, {
    write: (formatted) => {
      text = formatted;
    },
  });
  const writeTo = (chunk: string): void => {
    if (to === undefined) writeSync(STANDARD_ERROR, chunk);
    else to.write(chunk);
  };
  const createQueue = (kind: 'audit' | 'debug') =>
    new AuditQueue<QueuedLine>({
      format: (next) => {
        line = next;
        formatter[kind](next.fields, next.message);
        return text;
      },
      dropped: (lines) => ({
        unixMs: Date.now(),
        message: `${kind} lines were dropped because the log reader did not keep up`,
        fields: { lines },
      }),
      write: (chunk, done) => {
        if (to === undefined) writeWhole(Buffer.from(chunk), done);
        else {
          to.write(chunk);
          setImmediate(done, undefined);
        }
      },
      defer: setImmediate,
    });
  const audits = createQueue('audit');
  const details = createQueue('debug');
  const debugging = level === 'debug';
  return {
    debugging,
    debug: (message, fields = {}) => {
      if (debugging) details.add({ unixMs: Date.now(), message, fields }, true);
    },
    info: (message, fields = {}) => {
      logger.info(fields, message);
    },
    warn: (message, fields = {}) => {
      logger.warn(fields, message);
    },
    error: (message, fields = {}) => {
      logger.error(fields, message);
    },
    audit: (message, fields = {}, detail = false) => {
      audits.add({ unixMs: Date.now(), message, fields }, detail);
    },
    flush: async () => {
      const enough: PromiseWithResolvers<void> = Promise.withResolvers();
      using _timer = setTimeout(enough.resolve, FLUSH_MS);
      await Promise.race([Promise.all([audits.idle(), details.idle()]), enough.promise]);
    },
    flushNow: () => {
      const rest = audits.takeRemaining() + details.takeRemaining();
      try {
        if (rest !== '') writeTo(rest);
      } catch {
        // The log itself has failed, so the error cannot be reported.
      }
    },
  };
}

/** Under systemd, a warning or an error begins with its priority, which the journal removes from the message. */
function standardError(): DestinationStream {
  const stream = destination({ dest: STANDARD_ERROR, sync: true });
  if (!isJournal(STANDARD_ERROR)) return stream;
  return {
    write: (line) => {
      const [, level = ''] = /^\{"level":"(\w+)"/.exec(line) ?? [];
      stream.write(`${JOURNAL_PRIORITIES[level] ?? ''}${line}`);
    },
  };
}

/** A child of a service inherits the variable, but may write elsewhere. */
function isJournal(descriptor: number): boolean {
  const named = process.env['JOURNAL_STREAM'];
  if (named === undefined) return false;
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return named === `${dev}:${ino}`;
}

function createLogger(level: LogLevel, base: LogFields, unixMs: () => number, to: DestinationStream) {
  return pino<'audit'>(
    {
      level,
      base,
      customLevels: { audit: AUDIT },
      messageKey: 'message',
      timestamp: timestamps(unixMs),
      formatters: { level: (label) => ({ level: label }) },
    },
    to,
  );
}

/** Formats the time field. The lines of a mass expiry share their milliseconds, so the last result is kept. */
function timestamps(unixMs: () => number): () => string {
  let last = { unixMs: NaN, text: '' };
  return () => {
    const now = unixMs();
    if (now !== last.unixMs) last = { unixMs: now, text: `,"time":"${new Date(now).toISOString()}"` };
    return last.text;
  };
}

/** Writes all of `bytes` from the thread pool. Retries while a non-blocking pipe is full (EAGAIN). */
function writeWhole(bytes: Buffer, done: (error: Error | undefined) => void): void {
  write(STANDARD_ERROR, bytes, (error, written) => {
    if (error?.code === 'EAGAIN') setTimeout(writeWhole, FULL_PIPE_MS, bytes, done);
    else if (error !== null) done(error);
    else if (written < bytes.length) writeWhole(bytes.subarray(written), done);
    else done(undefined);
  });
}
