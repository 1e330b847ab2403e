import type { LeaseView } from '../../base/api.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import { groupNameProblem, membersPrefix, roleIn, shardsName } from '../../client/group/names.js';
import { leaseInfo } from '../../client/views.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, LOCAL_OPTION, readFreshness, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { printableJson } from '../output/printable.js';
import { type Cell, type Column, table } from '../output/table.js';

/** Who has which shard. This is also the output of `--json`. */
interface Assignment {
  readonly group: string;
  /** 0 if the group has no workers. */
  readonly shards: number;
  /** The members by rank, and then the former members that still hold shards. */
  readonly workers: readonly Worker[];
  readonly unowned: readonly number[];
}

interface Worker {
  readonly id: string;
  readonly holder: string;
  readonly state: 'member' | 'leaving';
  readonly shards: { readonly shard: number; readonly token: string }[];
}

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
  notes: 'Lists the workers of a group, oldest first, with their shards. --json adds the token of each shard.',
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
      const assignment = assignmentOf(name, leases);
      io.out(input.has('json') ? printableJson(assignment) : asText(assignment, io.colour));
      return EXIT.ok;
    });
  },
};

function assignmentOf(group: string, leases: readonly LeaseView[]): Assignment {
  const roles = leases
    .flatMap((lease) => {
      const role = roleIn(group, leaseInfo(lease));
      return role === undefined ? [] : [{ ...lease, ...role }];
    })
    .sort((a, b) => (a.shard ?? -1) - (b.shard ?? -1) || a.token - b.token);
  const shards = roles[0]?.shards ?? 0;
  const unowned = new Set(Array.from({ length: shards }, (_, shard) => shard));
  const workers = new Map<string, Worker>();
  for (const { member: id, holder, shard, token } of roles) {
    if (!workers.has(id))
      workers.set(id, { id, holder, state: shard === undefined ? 'member' : 'leaving', shards: [] });
    if (shard === undefined) continue;
    workers.get(id)?.shards.push({ shard, token: String(token) });
    unowned.delete(shard);
  }
  return { group, shards, workers: [...workers.values()], unowned: [...unowned] };
}

function asText({ group, workers, unowned }: Assignment, colour: boolean): string {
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
