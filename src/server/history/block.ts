/** The stored format of history. A block is one sealed record: a JSON header, a name filter and deflated JSON rows. */
import { promisify } from 'node:util';
import { deflateRaw, inflateRaw } from 'node:zlib';
import type { TenureView } from '../../base/history.js';
import { RecordReader, RecordWriter } from '../storage/format/sealed.js';
import { CorruptBytes } from '../../wire/codec/corrupt.js';
import { ANY_NAME, familiesOf } from './families.js';
import { nameFilter } from './name-filter.js';

const KIND = 0x79;
const FORMAT = 1;
const WHAT = 'a block of history';
const DISK_PAGE_BYTES = 4_096;
const MAX_PRUNED_PATTERNS = 256;
/** The base of a block that was copied into a restored directory, whose own base is chosen only at its bootstrap. */
const INHERITED = 0;

/** Clocks that differ by no more than this agree. */
export const CLOCK_TOLERANCE_MS = 1_000;

/** About 2 000 tenures, which take a few milliseconds to encode or decode. */
export const BLOCK_WEIGHT = 256 * 1_024;

/** A range of revisions that a node has applied without a break. Its bounds also hold for pruned tenures. */
export interface Span {
  /** The range excludes `after` and includes `through`. */
  after: number;
  through: number;
  /** The earliest time in an entry of the range, or 0 if none has a time. */
  fromUnixMs: number;
  /** The latest time in an entry of the range, or else the last one before it, or 0 if the node saw none. */
  toUnixMs: number;
  lowestToken: number;
  firstGrantUnixMs: number;
  /** The patterns of the families that were removed. */
  pruned: readonly string[];
  /** Set if a tenure ends before it starts. The times of the span then do not bound it. */
  hasReversedTenure?: true;
  /**
   * Set if the range is an Advance that may follow a rollback. The fields describe the entries before it, and the time
   * is 0 if the node saw none. They are below `after` if the folder has outlived the rollback.
   */
  outage?: { readonly afterRevision: number; readonly sinceUnixMs: number };
}

/** The tenures that ended in a span, by rising revision and within one by falling domain. */
export interface Block {
  readonly span: Span;
  readonly tenures: TenureView[];
}

interface Header {
  /** Identifies the cluster's revisions. Unlike the incarnation, it survives a move. */
  readonly base: number;
  readonly span: Span;
  readonly weight: number;
  readonly families: readonly (readonly [family: string, weight: number])[];
}

/** The part of a stored block that stays in memory. */
export interface Summary extends Header {
  readonly filter: Uint8Array;
  /** The size on disk. */
  readonly bytes: number;
}

/** The numbers are differences, which compress well: the steps from the previous row, and the rest from this end. */
type Row = readonly [
  domain: string,
  holder: string,
  principal: string,
  reason: string,
  by: string,
  note: string,
  sharedToken: number,
  revisionStep: number,
  timeStep: number,
  heldRevisions: number,
  heldMs: number,
];

/** Encodes a block. The compression runs outside the event loop. */
export async function encodeBlock(base: number, { span, tenures }: Block): Promise<Uint8Array> {
  const families = [...familiesOf(tenures)].map(([family, { weight }]) => [family, weight] as const);
  const header: Header = { base, span, weight: families.reduce((sum, [, weight]) => sum + weight, 0), families };
  let previous = { endedRevision: 0, endedAtUnixMs: 0 };
  const rows = tenures.map((tenure): Row => {
    const { domain, holder, principal, reason, by, note, sharedToken, endedRevision, endedAtUnixMs } = tenure;
    const revisionStep = endedRevision - previous.endedRevision;
    const timeStep = endedAtUnixMs - previous.endedAtUnixMs;
    const heldRevisions = endedRevision - tenure.token;
    const heldMs = endedAtUnixMs - tenure.grantedAtUnixMs;
    previous = tenure;
    return [domain, holder, principal, reason, by, note, sharedToken, revisionStep, timeStep, heldRevisions, heldMs];
  });
  const body = await promisify(deflateRaw)(JSON.stringify(rows), { level: 1 });
  return new RecordWriter(KIND, FORMAT).text(JSON.stringify(header)).bytes(nameFilter(tenures)).bytes(body).seal();
}

/** Reads the summary. Throws {@link CorruptBytes} unless the whole block is intact and belongs to `base`. */
export function decodeSummary(base: number, bytes: Uint8Array): Summary {
  const reader = new RecordReader(bytes, KIND, FORMAT, WHAT);
  const header = JSON.parse(reader.text()) as Header;
  const isInherited = header.base === INHERITED && header.span.through <= base;
  if (header.base !== base && !isInherited) throw new CorruptBytes(WHAT, 'belongs to another bootstrap of a cluster');
  return { ...header, filter: reader.bytes(), bytes: Math.ceil(bytes.length / DISK_PAGE_BYTES) * DISK_PAGE_BYTES };
}

/** Reads the tenures. Rejects with {@link CorruptBytes}. */
export async function decodeBlock(bytes: Uint8Array): Promise<Block> {
  const reader = new RecordReader(bytes, KIND, FORMAT, WHAT);
  const { span } = JSON.parse(reader.text()) as Header;
  reader.bytes();
  const body = await promisify(inflateRaw)(reader.bytes(), { chunkSize: BLOCK_WEIGHT });
  let endedRevision = 0;
  let endedAtUnixMs = 0;
  const tenures = (JSON.parse(body.toString()) as Row[]).map((row): TenureView => {
    const [domain, holder, principal, reason, by, note, sharedToken, revisionStep, timeStep, heldRevisions, heldMs] =
      row;
    endedRevision += revisionStep;
    endedAtUnixMs += timeStep;
    const token = endedRevision - heldRevisions;
    const grantedAtUnixMs = endedAtUnixMs - heldMs;
    return {
      domain,
      token,
      sharedToken,
      holder,
      principal,
      grantedAtUnixMs,
      endedAtUnixMs,
      endedRevision,
      reason,
      by,
      note,
    };
  });
  return { span, tenures };
}

/** Rewrites a block for the cluster that is recovered from its member. Throws {@link CorruptBytes}. */
export function asInherited(bytes: Uint8Array): Uint8Array {
  const reader = new RecordReader(bytes, KIND, FORMAT, WHAT);
  const header = { ...(JSON.parse(reader.text()) as Header), base: INHERITED };
  const [filter, body] = [reader.bytes(), reader.bytes()];
  return new RecordWriter(KIND, FORMAT).text(JSON.stringify(header)).bytes(filter).bytes(body).seal();
}

/** Whether a clock that has shown `latestUnixMs` was set back before it showed `nextUnixMs`, which is 0 if unknown. */
export function stepsBack(latestUnixMs: number, nextUnixMs: number): boolean {
  return nextUnixMs > 0 && nextUnixMs < latestUnixMs - CLOCK_TOLERANCE_MS;
}

/** Returns the part of a block that comes after the span `stored`. A restarted node applies some entries a second time. */
export function partAfter(stored: Span | undefined, block: Block): Block | undefined {
  const { span, tenures } = block;
  if (stored === undefined || span.after >= stored.through) return block;
  if (span.through <= stored.through) return undefined;
  const fromUnixMs = span.fromUnixMs === 0 ? 0 : Math.min(span.toUnixMs, Math.max(span.fromUnixMs, stored.toUnixMs));
  return {
    span: { ...span, after: stored.through, fromUnixMs },
    tenures: tenures.filter((each) => each.endedRevision > stored.through),
  };
}

/** Whether two spans can become one without hiding a gap, and without widening one over a complete block. */
export function mayJoin(left: Span, right: Span): boolean {
  const isPruned = (span: Span): boolean => span.pruned.length > 0;
  return (
    left.through === right.after &&
    isPruned(left) === isPruned(right) &&
    left.outage === undefined &&
    right.outage === undefined &&
    !stepsBack(left.toUnixMs, right.fromUnixMs)
  );
}

/** Joins a block with the one that directly follows it. */
export function joined(first: Block, second: Block): Block {
  const [left, right] = [first.span, second.span];
  const pruned = [...new Set([...left.pruned, ...right.pruned])];
  const starts = [left.fromUnixMs, right.fromUnixMs].filter((time) => time > 0);
  const hasReversedTenure = left.hasReversedTenure ?? right.hasReversedTenure;
  return {
    span: {
      after: left.after,
      through: right.through,
      fromUnixMs: starts.length === 0 ? 0 : Math.min(...starts),
      toUnixMs: Math.max(left.toUnixMs, right.toUnixMs),
      lowestToken: Math.min(left.lowestToken, right.lowestToken),
      firstGrantUnixMs: Math.min(left.firstGrantUnixMs, right.firstGrantUnixMs),
      pruned: pruned.length > MAX_PRUNED_PATTERNS ? [ANY_NAME] : pruned,
      ...(hasReversedTenure && { hasReversedTenure }),
    },
    tenures: first.tenures.concat(second.tenures),
  };
}
