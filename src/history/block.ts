/** The stored format of history. A block is one sealed record: a JSON header, a name filter and deflated JSON rows. */
import { promisify } from 'node:util';
import { deflateRaw, inflateRaw } from 'node:zlib';
import type { TenureView } from '../base/history.js';
import { RecordReader, RecordWriter } from '../storage/format/sealed.js';
import { CorruptBytes } from '../wire/codec/corrupt.js';
import { ANY_NAME, familiesOf } from './families.js';
import { nameFilter } from './name-filter.js';
import { totalWeight } from './tenure.js';

const KIND = 0x79;
const FORMAT = 1;
const WHAT = 'a block of history';
const DISK_PAGE_BYTES = 4_096;
const MAX_PRUNED_PATTERNS = 256;

/** About 2 000 tenures, which take a few milliseconds to encode or decode. */
export const BLOCK_WEIGHT = 256 * 1_024;

/** A range of revisions that a node has applied without a break. Its bounds also hold for pruned tenures. */
export interface Span {
  /** The range excludes `after` and includes `through`. */
  after: number;
  through: number;
  /** No earlier entry is later than this, and no entry of the range is earlier. */
  fromUnixMs: number;
  /** The latest time in any entry up to `through`, or 0 if the node saw none. */
  toUnixMs: number;
  lowestToken: number;
  firstGrantUnixMs: number;
  /** The patterns of the families that were removed. */
  pruned: readonly string[];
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
  const families = [...familiesOf(tenures)].map(([family, members]) => [family, totalWeight(members)] as const);
  const header: Header = { base, span, weight: totalWeight(tenures), families };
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
  if (header.base !== base) throw new CorruptBytes(WHAT, 'belongs to another bootstrap of a cluster');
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

/** Joins a block with the one that directly follows it. */
export function joined(first: Block, second: Block): Block {
  const [left, right] = [first.span, second.span];
  const pruned = [...new Set([...left.pruned, ...right.pruned])];
  return {
    span: {
      after: left.after,
      through: right.through,
      fromUnixMs: Math.min(left.fromUnixMs, right.fromUnixMs),
      toUnixMs: Math.max(left.toUnixMs, right.toUnixMs),
      lowestToken: Math.min(left.lowestToken, right.lowestToken),
      firstGrantUnixMs: Math.min(left.firstGrantUnixMs, right.firstGrantUnixMs),
      pruned: pruned.length > MAX_PRUNED_PATTERNS ? [ANY_NAME] : pruned,
    },
    tenures: first.tenures.concat(second.tenures),
  };
}
