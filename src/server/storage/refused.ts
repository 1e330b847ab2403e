import type { RepairNeed } from '../../core/replica/repair/types.js';
import { type CorruptBytes, NewerFormat } from '../../wire/codec/corrupt.js';

/**
 * Thrown for a data directory that must not be used. Unless the node repairs itself, it exits and leaves the decision to an
 * operator. The message names the file, the problem and the next step.
 */
export class DirectoryRefused extends Error {
  override readonly name = 'DirectoryRefused';
  /** The path of the offending file or directory. */
  readonly file: string;
  readonly problem: string;
  /** The next step for the operator. */
  readonly next: string;
  /** Set if a new directory is the remedy. By default, that is the case if the next step is {@link REPLACE_MEMBER}. */
  readonly need: RepairNeed | undefined;

  constructor(
    file: string,
    problem: string,
    next: string,
    options?: ErrorOptions & { readonly need?: RepairNeed | undefined },
  ) {
    super(`${file}: ${problem}. ${next}`, options);
    this.file = file;
    this.problem = problem;
    this.next = next;
    this.need = next === REPLACE_MEMBER ? { cause: 'damaged', detail: `${file}: ${problem}` } : options?.need;
  }
}

/** Advice for a damaged directory, whose votes and log can no longer be trusted. */
export const REPLACE_MEMBER =
  'Do not start this member from this directory again; keep the directory for diagnosis. The cluster stays available while the other members are a majority. Start this node with an empty directory, then run "fencepost member replace" with its node id against any running member (see docs/operations/recovery.md#replace-a-node)';

/** Advice for a node that has repaired itself too often. */
export const REPLACE_DISK =
  'Give the node a new disk or an empty data directory, and start it. It then repairs itself (see docs/operations/repair.md)';

/** Advice for data that a newer version wrote. */
export const START_NEWER_VERSION =
  'A newer version of Fencepost wrote this data; it is not damaged. Keep the directory, and start the node with that version or a later one';

/** Returns the advice for unreadable bytes: `ifDamaged`, unless they only have a newer format. */
export function adviceFor(error: CorruptBytes, ifDamaged = REPLACE_MEMBER): string {
  return error instanceof NewerFormat ? START_NEWER_VERSION : ifDamaged;
}

/** Advice for a directory that belongs to another node or cluster. */
export const WRONG_DIRECTORY = 'Correct the data directory, the node id or the cluster name in the configuration';

/** Advice for a disk that is full or inaccessible. */
export const CHECK_DISK =
  'Check that the file system has free space and that this user can read and write it, then restart the node; a restart loses no data';
