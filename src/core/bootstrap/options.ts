import type { BootId, Incarnation } from '../../base/ids.js';
import type { RepairNeed } from '../replica/repair/types.js';
import type { Revision } from '../../base/revision.js';
import type { StateLimits } from '../lease/types.js';
import type { Member, MemberAddress } from '../raft/types.js';
import type { Genesis } from '../replica/types.js';

/** The settings of one process start. */
export interface BootstrapOptions {
  readonly self: Member;
  readonly boot: BootId;
  readonly cluster: string;
  readonly members: readonly MemberAddress[];
  /**
   * Whether `--form` allows this start to create an incarnation. Without it, an empty directory waits for a permit or
   * to be added. Otherwise members that lost their disks could start a second cluster beside the old one's holders.
   */
  readonly form: boolean;
  /** An operator's lower bound for tokens: the first revision must exceed it. */
  readonly floor: Revision | undefined;
  readonly freezeMs: number;
  /** How long an empty directory listens for a running cluster before it takes part in a bootstrap. */
  readonly formDelayMs?: number;
  readonly limits: StateLimits;
  /** A random id, used only if this member creates the Genesis record. */
  readonly incarnation: Incarnation;
  /** The record that the directory already holds, if any. */
  readonly genesis: Genesis | undefined;
  /** The backup that was restored into the directory, if it holds no record yet. */
  readonly restored?: RestoredStart | undefined;
  /** Set if the node asks to replace the member with its node id. With old files, it takes part in no bootstrap. */
  readonly replacement?: (RepairNeed & { readonly hasOldFiles: boolean }) | undefined;
  /** Whether this member knows of a committed configuration that lists `member`. Default: it always does. */
  readonly isCommitted?: (member: Member) => boolean;
}

/** Describes the restored state from which a member starts. */
export interface RestoredStart {
  /** The digest of the state. All initial members must have the same one. */
  readonly digest: string;
  /** The highest revision in the state. The base must be higher. */
  readonly revision: Revision;
  /** The latest wall-clock time in the backup, in Unix milliseconds. */
  readonly latestUnixMs: number;
  /** The limits in the state. They take precedence over the configured ones. */
  readonly limits: StateLimits;
  /** The members of the incarnation that the backup was taken from. None of them may still respond. */
  readonly formerMembers: readonly MemberAddress[];
  /** The floor that was given to the restore, or 0 for none. */
  readonly floor: Revision;
  /** The grant freeze that the restore chose, in milliseconds. */
  readonly freezeMs: number;
}
