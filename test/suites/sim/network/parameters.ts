/**
 * The background behaviour of a simulated network, apart from the faults that a run injects.
 *
 * Probabilities are per mille. They apply only to Raft messages unless stated otherwise; all other traffic is reliable
 * and ordered within its stream.
 */
export interface NetworkParameters {
  /** The range of one-way latencies for all traffic, in milliseconds. */
  readonly latencyMs: readonly [number, number];
  /** The probability that any packet takes {@link SPIKE_FACTOR} times as long. */
  readonly spikeChance: number;
  readonly loss: number;
  readonly duplicate: number;
  /** The probability that a message is followed by a replay of an earlier one with the same sender and recipient. */
  readonly replay: number;
  /** Whether Raft messages may overtake each other. */
  readonly reorder: boolean;
  /** The probability that a snapshot chunk other than the last arrives twice. Only a buggy sender would cause that. */
  readonly chunkTwice: number;
  /** The keepalive timeout. Each end closes an unresponsive stream by itself, after 50 to 100 % of this time. */
  readonly keepAliveMs: number;
  /** The approximate size of the records in a snapshot chunk, in bytes. */
  readonly chunkBytes: number;
  /** A connection is full with this many parts in flight. The transport queues as many again, and drops the rest. */
  readonly room: number;
}

/** See {@link NetworkParameters.spikeChance}. */
export const SPIKE_FACTOR = 20;
