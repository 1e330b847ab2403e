import type { LeaseView } from '../../base/api.js';
import { type Assignment, assignmentOf, groupNameProblem, membersPrefix, shardsName } from '../../base/group.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import { leaseInfo } from '../../client/views.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, LOCAL_OPTION, readFreshness, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { printableJson } from '../output/printable.js';
import { type Cell, type Column, table } from '../output/table.js';

const COLUMNS: readonly Column[] = [
  { title: 'worker' },
  { title: 'state' },
  { title: 'count', numeric: true },
  { title: 'shards' },
];

/** `fencepost group <name>`. */
export const spec: CommandSpec = {
  operands: '<name>',
  options: [LOCAL_OPTION, ...CLUSTER_OPTIONS],
  notes: `A group divides numbered parts of a job, called shards, among its workers. Each shard is a lease. This command lists
the workers, oldest first, with their shards. --json adds the token of each shard.`,
  exitCodes:
    'Exit codes: 0 success, even without workers; 2 usage error; 3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const name = input.optionalOperand() ?? '';
    const problem = groupNameProblem(name);
    if (problem !== undefined) input.addProblem(`the group's name ${JSON.stringify(name)} ${problem}`);
    const freshness = readFreshness(input);
    return await runOnCluster(input, io, async (cluster) => {
      const leases: LeaseView[] = [];
      for (const prefix of [membersPrefix(name), shardsName(name)]) {
        let after = '';
        do {
          const { answer } = await cluster.call({ type: 'list', prefix, pageSize: MAX_PAGE_SIZE, after, freshness });
          leases.push(...answer.domains.flatMap(({ lease }) => lease ?? []));
          after = answer.next;
        } while (after !== '');
      }
      const assignment = asJson(name, assignmentOf(name, leases.map(leaseInfo)));
      io.out(input.has('json') ? printableJson(assignment) : asText(assignment, io.colour));
      return EXIT.ok;
    });
  },
};

function asJson(group: string, assignment: Assignment) {
  const workers = assignment.workers.map(({ id, holder, isLeaving, shards }) => ({
    id,
    holder,
    state: isLeaving ? 'leaving' : 'member',
    shards: shards.map(({ shard, lease }) => ({ shard, token: String(lease.token) })),
  }));
  return { group, ...assignment, workers };
}

function asText({ group, workers, unowned }: ReturnType<typeof asJson>, colour: boolean): string {
  if (workers.length === 0) return `The group ${group} has no workers.`;
  const cells = (shards: readonly number[]): Cell[] => [String(shards.length), ranges(shards)];
  const rows = workers.map(({ holder, state, shards }) => [holder, state, ...cells(shards.map(({ shard }) => shard))]);
  if (unowned.length > 0) rows.push(['', { text: 'unowned', tone: 'bad' }, ...cells(unowned)]);
  return table(COLUMNS, rows, colour);
}

/** Formats ascending numbers as in `0-3,7`. */
function ranges(numbers: readonly number[]): string {
  const firsts = numbers.filter((number, at) => numbers[at - 1] !== number - 1);
  const lasts = numbers.filter((number, at) => numbers[at + 1] !== number + 1);
  return firsts.map((first, at) => (lasts[at] === first ? first : [first, lasts[at]].join('-'))).join(',');
}
