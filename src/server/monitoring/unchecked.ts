/** Tracks the members that the state comparison keeps skipping. Such a member could diverge unnoticed. */
import type { NodeId } from '../../base/ids.js';
import type { Log } from '../log/log.js';

/** A restart or a snapshot transfer causes fewer skips in a row than this. */
const MAX_SKIPS = 5;

/** The reason why a member was not compared. */
export interface Skip {
  readonly reason: string;
  /** The member is down or runs another version. Status shows that, and an alarm would hold up a rolling upgrade. */
  readonly expected: boolean;
}

interface Streak {
  readonly reason: string;
  readonly skips: number;
  readonly unexpectedSkips: number;
}

/** The consecutive skips of each member. */
export class UncheckedMembers {
  readonly #log: Log;
  readonly #streaks = new Map<NodeId, Streak>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** The number of members that were skipped too often, for any reason. */
  get count(): number {
    return [...this.#streaks.values()].filter(({ skips }) => skips >= MAX_SKIPS).length;
  }

  /** An alarm for each such member that otherwise looks healthy. */
  get alarms(): string[] {
    return [...this.#streaks]
      .filter(([, { unexpectedSkips }]) => unexpectedSkips >= MAX_SKIPS)
      .map(([node, streak]) => describe(node, streak));
  }

  /** Records one comparison. All members that `skipped` omits were compared. */
  record(skipped: ReadonlyMap<NodeId, Skip>): void {
    this.keep([...skipped.keys()]);
    for (const [node, { reason, expected }] of skipped) {
      const { skips = 0, unexpectedSkips = 0 } = this.#streaks.get(node) ?? {};
      const streak = { reason, skips: skips + 1, unexpectedSkips: expected ? 0 : unexpectedSkips + 1 };
      this.#streaks.set(node, streak);
      if (streak.skips === MAX_SKIPS) this.#log.warn(describe(node, streak));
    }
  }

  /** Forgets all other nodes. */
  keep(nodes: readonly NodeId[]): void {
    for (const node of this.#streaks.keys()) if (!nodes.includes(node)) this.#streaks.delete(node);
  }
}

function describe(node: NodeId, { skips, reason }: Streak): string {
  return `the last ${skips} comparisons of the states skipped ${node} (${reason}), so damage could go unnoticed: check its lag and version with fencepost status`;
}
