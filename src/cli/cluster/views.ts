/** Formats the member list. Only the leader knows reachability and lag; from other nodes they show as `?` or null. */
import type { MemberView } from '../../base/api.js';
import { type Cell, table } from '../output/table.js';

/** The members, and whether the leader reported them. */
export interface Members {
  readonly fromLeader: boolean;
  readonly members: readonly MemberView[];
}

/** Formats the members as a table. */
export function memberTable({ fromLeader, members }: Members, colour: boolean): string {
  return table(
    [
      { title: 'member' },
      { title: 'peer address' },
      { title: 'part' },
      { title: 'reachable' },
      { title: 'lag', numeric: true },
      { title: 'directory' },
    ],
    members.map((member): readonly Cell[] => [
      member.node,
      member.peerAddress,
      member.voter ? 'voter' : 'learner',
      !fromLeader ? '?' : member.reachable ? 'yes' : { text: 'no', tone: 'bad' },
      fromLeader ? String(member.lag) : '?',
      member.directory ?? 'none',
    ]),
    colour,
  );
}

/** Formats the members for `--json`. */
export function membersAsJson({ fromLeader, members }: Members): readonly unknown[] {
  return members.map((member) => ({
    ...member,
    directory: member.directory ?? null,
    reachable: fromLeader ? member.reachable : null,
    lag: fromLeader ? member.lag : null,
  }));
}
