import { readdirSync, statSync } from 'node:fs';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DirectoryId, Domain, Incarnation, NodeId, RequestId } from '../../../src/base/ids.js';
import { STATE_LIMITS } from '../../../src/base/limits.js';
import type { Revision } from '../../../src/base/revision.js';
import type { FinishedRequest, StateLimits, StateRecord, StateSummary } from '../../../src/core/lease/types.js';
import type { Configuration, Entry, HardState, LogWrite, Member, SnapshotMeta } from '../../../src/core/raft/types.js';
import type { SnapshotReader, StoreListener } from '../../../src/core/replica/ports.js';
import type { SnapshotWrite, Genesis, SnapshotChunk, StoreReport } from '../../../src/core/replica/types.js';
import type { ExpectedOwner } from '../../../src/server/storage/directory.js';
import { encodeConfiguration } from '../../../src/wire/record/cluster.js';
import { decodeRecords } from '../../support/chunks.js';

export const EXPECTED: ExpectedOwner = { cluster: 'test', node: 'a' as NodeId };

export const member = (name: string): Member => ({
  node: name as NodeId,
  directory: Buffer.from(name.padEnd(16, '.')).toString('hex') as DirectoryId,
});

export const [A, B, C] = [member('a'), member('b'), member('c')];

export const CONFIGURATION: Configuration = { voters: [A, B, C], outgoing: [], learners: [], addresses: [] };

/** The limits of every state in these fixtures. */
export const LIMITS: StateLimits = { ...STATE_LIMITS, finishedRequests: 16 };

/** Genesis of a three-node cluster in which node a has the directory id `directory`. */
export function genesisFor(
  directory: DirectoryId,
  numbering: { base?: number; start?: number; startTerm?: number } = {},
): Genesis {
  return {
    incarnation: '00112233445566778899aabbccddeeff' as Incarnation,
    cluster: EXPECTED.cluster,
    numbering: { base: (numbering.base ?? 1_796_000_000_000_000) as Revision, start: numbering.start ?? 0 },
    startTerm: numbering.startTerm ?? 0,
    freezeMs: 0,
    limits: LIMITS,
    members: [{ node: EXPECTED.node, directory }, B, C],
    stateDigest: '',
  };
}

/** Node a with the given directory id. */
export const memberA = (directory: DirectoryId): Member => ({ node: EXPECTED.node, directory });

export const GENESIS = genesisFor(A.directory);

export const hard = (term: number, vote?: Member): HardState => ({ term, vote });

/** A command entry whose payload encodes its index and term, so that entries differ. */
export function entry(index: number, term: number, bytes = 8): Entry {
  const payload = new Uint8Array(bytes).fill(index);
  payload[0] = term;
  return { index, term, kind: 'command', payload };
}

export const entries = (from: number, to: number, term: number, bytes?: number): Entry[] =>
  Array.from({ length: to - from + 1 }, (_, i) => entry(from + i, term, bytes));

export function configurationEntry(index: number, term: number, configuration: Configuration): Entry {
  return { index, term, kind: 'configuration', payload: encodeConfiguration(configuration), configuration };
}

/** A log write that neither truncates nor installs a snapshot, unless `more` says so. */
export function logWrite(seq: number, term: number, written: readonly Entry[], more: Partial<LogWrite> = {}): LogWrite {
  return { seq, hard: hard(term), truncateFrom: undefined, entries: written, install: undefined, ...more };
}

export function meta(index: number, term: number): SnapshotMeta {
  return { index, term, configuration: CONFIGURATION, configurationIndex: 0 };
}

export const SUMMARY: StateSummary = { forgotten: 0 as Revision, grantsFrozen: false, limits: LIMITS };

/** The record of a leased domain. The request id is derived from `token`. */
export function domainRecord(domain: string, token: number, holder = 'h'): StateRecord {
  return {
    type: 'domain',
    domain: domain as Domain,
    lease: {
      domain: domain as Domain,
      token: token as Revision,
      requestId: requestId(token),
      holder,
      metadata: [['k', 'v']],
      ttlMs: 15_000,
      coolDownMs: 0,
      grantedAtUnixMs: 1_796_000_000_000,
      owner: '',
      principal: 'p',
      version: 0,
      checkpointLeftMs: undefined,
    },
  };
}

/** The record of requests that finished at these revisions. */
export function finishedRecord(...revisions: number[]): StateRecord {
  const requests = revisions.map((revision): FinishedRequest => ({
    requestId: requestId(revision),
    domain: 'd' as Domain,
    finishedAt: revision as Revision,
    token: (revision - 1) as Revision,
    reason: 'released',
    by: '',
    note: '',
    owner: '',
    asked: { ttlMs: 15_000, holder: 'h', coolDownMs: 0, slots: 1 },
  }));
  return { type: 'finished', lastRevision: (revisions.at(-1) ?? 0) as Revision, requests };
}

/** A waiter, a cool-down and a semaphore record for `name`. */
export function queueRecords(name: string, revision: number): StateRecord[] {
  const of = name as Domain;
  const at = revision as Revision;
  const asks = { requestId: requestId(revision), holder: 'h', metadata: [], ttlMs: 15_000, coolDownMs: 7, slots: 2 };
  const waiter = { ...asks, domain: of, queuedAt: at, waitMs: 9, queuedAtUnixMs: 1, owner: '', principal: 'p' };
  return [
    { type: 'waiter', queuedAt: at, waiter },
    { type: 'coolDown', domain: of, coolDown: { domain: of, since: at, ms: 7 } },
    { type: 'semaphore', domain: of, semaphore: { name: of, slots: 2, principal: 'p' } },
  ];
}

function requestId(number: number): RequestId {
  return `00000000-0000-4000-8000-${String(number).padStart(12, '0')}` as RequestId;
}

export function snapshotAt(
  index: number,
  term: number,
  more: Partial<SnapshotWrite['changes'] & { keepFrom: number }> = {},
): SnapshotWrite {
  const { keepFrom = 0, ...changes } = more;
  return { meta: meta(index, term), changes: { summary: SUMMARY, put: [], remove: [], ...changes }, keepFrom };
}

/** Reads a whole snapshot as the chunks of one transfer. */
export async function readChunks(reader: SnapshotReader, maxBytes: number, request = 1): Promise<SnapshotChunk[]> {
  const chunks: SnapshotChunk[] = [];
  try {
    for (let chunk = await reader.next(maxBytes); chunk !== undefined; chunk = await reader.next(maxBytes)) {
      chunks.push({ ...chunk, records: decodeRecords(chunk.records), term: 5, request, sequence: chunks.length });
    }
  } finally {
    await reader.close();
  }
  return chunks;
}

/** Records a store's reports, and lets a test wait for one. */
export class Reports implements StoreListener {
  readonly lines: string[] = [];
  error: Error | undefined;
  /** The latest result of background work. */
  latest: StoreReport | undefined;
  #waiting: { readonly line: string; readonly resolve: () => void; readonly reject: (error: Error) => void }[] = [];

  written(seq: number): void {
    this.#add(`written ${seq}`);
  }

  snapshotWritten(index: number): void {
    this.#add(`cut ${index}`);
  }

  staged(request: number, sequence: number): void {
    this.#add(`staged ${request}/${sequence}`);
  }

  report(report: StoreReport): void {
    this.latest = report;
    this.#add(report.type);
  }

  failed(error: Error): void {
    this.error = error;
    this.#add('failed');
    for (const { reject } of this.#waiting) reject(error);
  }

  /** Resolves when `line` has been reported. Rejects if the store fails first. */
  async until(line: string): Promise<void> {
    if (this.lines.includes(line)) return;
    if (this.error !== undefined) throw this.error;
    await new Promise<void>((resolve, reject) => this.#waiting.push({ line, resolve, reject }));
  }

  #add(line: string): void {
    this.lines.push(line);
    for (const waiting of this.#waiting.filter((candidate) => candidate.line === line)) waiting.resolve();
    this.#waiting = this.#waiting.filter((candidate) => candidate.line !== line);
  }
}

const made: string[] = [];

/** Returns a path that does not exist yet, inside a new temporary directory. */
export async function freshPath(): Promise<string> {
  const parent = await mkdtemp(join(tmpdir(), 'fencepost-storage-'));
  made.push(parent);
  return join(parent, 'data');
}

/** Removes every {@link freshPath}. */
export async function removePaths(): Promise<void> {
  for (const path of made.splice(0)) await rm(path, { recursive: true, force: true });
}

/** Copies a data directory as it is now, which is the state that a killed process would leave. */
export async function copyOf(path: string): Promise<string> {
  // LevelDB compacts in the background. A copy that overlaps a compaction is no state that a kill could leave.
  for (;;) {
    const before = listingOf(path);
    const copy = await freshPath();
    const failure = await cp(path, copy, { recursive: true }).catch((error: unknown) => ({ error }));
    if (listingOf(path) !== before) continue;
    if (failure !== undefined) throw failure.error;
    return copy;
  }
}

/** Returns the names and sizes of all files below `path`. */
function listingOf(path: string): string {
  return readdirSync(path, { recursive: true, encoding: 'utf8' })
    .map((name) => `${name} ${statSync(join(path, name), { throwIfNoEntry: false })?.size}`)
    .join();
}
