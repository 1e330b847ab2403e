/**
 * Decides whether this process can rule out a rollback of all directories before an Advance. On disk, a rollback looks
 * like an outage. But it ends every process, and the first logged time after it is that of an Advance. A process that
 * has heard from a leader, and has applied a time from that leader's term or later, is therefore past any rollback.
 */
export class Witness {
  /** The first term whose leader this process has heard from. */
  #liveTerm = Infinity;
  /** The term of the last entry with a time, or 0. */
  #timedTerm = 0;
  readonly #snapshotTerm: number;

  /** `snapshotTerm` is the term of the state with which the process has started. */
  constructor(snapshotTerm: number) {
    this.#snapshotTerm = snapshotTerm;
  }

  heardLeader(term: number): void {
    this.#liveTerm = Math.min(this.#liveTerm, term);
  }

  appliedTime(term: number): void {
    this.#timedTerm = term;
  }

  /** Whether the cluster was certainly not rolled back just before the next entry, which has this term. */
  rulesOutRollback(term: number): boolean {
    // After a restart in an idle cluster, the leader's Advance is in the snapshot.
    const settledTerm = Math.max(this.#timedTerm, term > this.#snapshotTerm ? this.#snapshotTerm : 0);
    return settledTerm >= this.#liveTerm;
  }
}
