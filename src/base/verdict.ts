/** The leader's verdict on a member. Every tool that judges a member reads it, so that no two of them disagree. */

/** A verdict rests on this many milliseconds of evidence. A shorter disturbance only makes a member `unproven`. */
export const EVIDENCE_MS = 4_000;
/** The leader tests the members' disks this often. An answer that needs new evidence waits for the next test. */
export const DISK_TEST_MS = 2_000;
/** The pause between an echo on the path to a peer and the next test of that path. */
export const ECHO_PAUSE_MS = 1_000;
/** How long a tool waits for an `unproven` member. That covers the gaps that show a member to be `unsteady`. */
export const EVIDENCE_WAIT_MS = 3 * EVIDENCE_MS;

/**
 * - `working`: the member has replied without a gap, gets large messages, and stores its entries.
 * - `unproven`: it has just started or been disturbed, or the leader is new. Ask again.
 * - `catching_up`: it lacks many entries, but is getting them.
 * - `silent`: it has stopped replying.
 * - `unsteady`: it replies only now and then.
 * - `no_large_messages`: it gets small messages, but no large ones in time.
 * - `stuck`: it replies, but stores no entries.
 * - `full_disk`: it is below the free-disk limit, and so many are that the cluster grants nothing.
 * - `slow_disk`: it works, but reports slow writes.
 * - `damaged_disk`: it works, but reports that its stored data is damaged.
 * - `no_descriptors`: it reports that it can open no further file or connection.
 */
export type Condition =
  | 'working'
  | 'unproven'
  | 'catching_up'
  | 'silent'
  | 'unsteady'
  | 'no_large_messages'
  | 'stuck'
  | 'full_disk'
  | Ailment;

/** A problem that only the member itself can see. Its heartbeat replies tell the leader. */
export type Ailment = (typeof AILMENTS)[number];

/** The values of {@link Ailment}. */
export const AILMENTS = ['slow_disk', 'damaged_disk', 'no_descriptors'] as const;

/** One node's verdict on a member. */
export interface Verdict {
  /** A {@link Condition}, or one that only a newer server knows. */
  readonly condition: string;
  /** One line with the cause and the next step. It is empty for `working`. */
  readonly reason: string;
}

/** Whether the member replies, but cannot be relied on to commit an entry. */
export function failsHalfway({ condition }: Verdict): boolean {
  return condition === 'unsteady' || condition === 'no_large_messages' || condition === 'stuck';
}

/** Whether the verdict is likely to change by itself within seconds. */
export function isPending({ condition }: Verdict): boolean {
  return condition === 'unproven' || condition === 'catching_up';
}

/** Whether the cluster can rely on a voter while the `target` of a stop is gone. A leader before 0.8.0 has no verdicts. */
export function canStandIn(voter: Verdict | undefined, target: Verdict | undefined): boolean {
  if (voter === undefined || voter.condition === 'working') return true;
  // Grants become slower, but go on. A member whose disk hangs is `stuck` instead.
  if (voter.condition === 'slow_disk') return true;
  // Such a member still votes and stores its entries.
  if (voter.condition === 'damaged_disk') return true;
  // The cluster already does without a silent node.
  if (target?.condition === 'silent') return true;
  // Such a node still commits, and restarts may be the remedy if several nodes have the problem.
  return ['no_descriptors', 'full_disk'].includes(voter.condition) && target?.condition === voter.condition;
}
