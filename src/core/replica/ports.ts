/**
 * The ports that carry out the replica's effects. A port accepts an effect and later reports an event; only the
 * snapshot reader uses promises. `src/testing` has in-memory implementations that inject faults and pass the same test
 * suites.
 */
import type { Header } from '../../base/api.js';
import type { Command } from '../lease/commands.js';
import type { Configuration, LogWrite } from '../raft/types.js';
import type {
  CallId,
  CallResult,
  Effect,
  EncodedRecord,
  Loaded,
  SnapshotChunk,
  SnapshotWrite,
  StoreContents,
  StoreReport,
} from './types.js';

/** Encodes and decodes entry payloads. All methods are pure. `decode` throws on bytes that no release has encoded. */
export interface EntryCodec {
  encode(command: Command): Uint8Array;
  decode(bytes: Uint8Array): Command;
  /** There is no matching decoder here: a configuration entry reaches the Raft core already decoded. */
  encodeConfiguration(configuration: Configuration): Uint8Array;
}

/** Reads cron expressions. Its results depend on the host's time zone rules, so only a leader's proposals may use them. */
export interface Calendar {
  /** Returns the first due time after `afterUnixMs`, or the reason why there is none. It never throws. */
  nextAfter(cron: string, timeZone: string, afterUnixMs: number): number | { readonly problem: string };
}

/** The effects that go to other members. */
export type PeerEffect = Extract<
  Effect,
  {
    readonly type:
      | 'send'
      | 'forward'
      | 'forwardCancel'
      | 'forwardResult'
      | 'probe'
      | 'peers'
      | 'identify'
      | 'sendSnapshot'
      | 'abortSnapshot'
      | 'rejectChunks'
      | 'chunksDone';
  }
>;

/**
 * Sends to other members and reports events to the executor. An unsendable message is dropped, because Raft retries.
 */
export interface PeerPort {
  perform(effect: PeerEffect): void;
  /** Acknowledges that a received chunk is durable, so that its sender may continue. */
  chunkStaged(request: number, sequence: number): void;
}

/** Sends responses to this node's clients. */
export interface ClientPort {
  answer(id: CallId, header: Header, result: CallResult): void;
}

/** The effects that go to the watchers of this node. */
export type WatchEffect = Extract<Effect, { readonly type: 'watchUpdate' | 'watchFailed' }>;

/** Sends to this node's watchers. Reports `watchReady` and `watchClosed` to the executor. */
export interface WatchPort {
  perform(effect: WatchEffect): void;
}

/** Receives the completions of a store's writes. A failed write is reported once, and nothing is reported after it. */
export interface StoreListener {
  written(seq: number): void;
  snapshotWritten(index: number): void;
  staged(request: number, sequence: number): void;
  /** Background work has ended, or a snapshot's reader has found damage. */
  report(report: StoreReport): void;
  /** A write or sync failed. The process must exit with code 74 and must not retry. */
  failed(error: Error): void;
}

/**
 * Stores the hard state and the log entries. One write is in flight at a time, and each is synced before it is
 * reported. It shares one queue with {@link StateStore}, so all writes run in the order of submission.
 */
export interface LogStore {
  write(write: LogWrite): void;
}

/** Saves snapshots to the state table, and stages a received snapshot under a separate key prefix. */
export interface StateStore {
  saveSnapshot(snapshot: SnapshotWrite): void;
  stage(chunk: SnapshotChunk): void;
  /** Opens a consistent iterator over the newest durable snapshot. Later snapshots do not affect it. */
  openSnapshot(): SnapshotReader;
}

/** A chunk as its sender reads it. The records stay encoded, because only the receiver needs their contents. */
export interface StoredChunk extends Pick<SnapshotChunk, 'meta' | 'summary' | 'total'> {
  readonly records: readonly EncodedRecord[];
}

/** A snapshot cannot be read, because the disk is damaged. The store has reported the damage. */
export class StoreDamaged extends Error {
  override readonly name = 'StoreDamaged';
}

/** Reads one snapshot from its first record to its last. */
export interface SnapshotReader {
  /** Returns the next chunk of about `maxBytes`, or undefined after the last. May reject with {@link StoreDamaged}. */
  next(maxBytes: number): Promise<StoredChunk | undefined>;
  close(): Promise<void>;
}

/** The log and the state table of an open data directory. */
export interface Store extends LogStore, StateStore {
  /** The contents at startup. */
  readonly loaded: Loaded;
  /** Drops the records and entries of `loaded`, which would otherwise keep ended leases in memory. */
  releaseLoaded(): void;
  /** Starts reporting. Called once, before the first write. */
  listen(listener: StoreListener): void;
  /** Rereads the stored data in the background. Reports `scrubbed` or `damaged`, unless a rewrite begins meanwhile. */
  scrub(): void;
  /** Writes the stored data again in the background, and reports `rewritten`. Other writes go on. */
  rewrite(contents: StoreContents): void;
  /** Changes when a rewrite has replaced the store's files, and is undefined while one runs. */
  readonly filesVersion: number | undefined;
  /** Waits for the writes in flight, syncs `MARK` and closes the store. */
  close(): Promise<void>;
}
