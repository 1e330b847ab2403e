import { parseAddress } from '../../base/address.js';
import type { ChangeMembersAnswer, MemberChange } from '../../base/api.js';
import type { NodeId } from '../../base/ids.js';
import { ClusterError, FencepostError } from '../../client/errors.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Cluster } from '../connection/cluster.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../connection/options.js';
import { EXIT, type Io } from '../io.js';
import { printable, printableJson } from '../output/printable.js';
import { toned } from '../output/table.js';
import { canStop } from './can-stop.js';
import { membersOf, queryEndpoints, queryStatus } from './survey.js';
import { membersAsJson, memberTable } from './views.js';

const ACTIONS = ['list', 'add', 'promote', 'remove', 'replace', 'set-address', 'can-stop'] as const;

type Request = MemberChange | { readonly type: 'canStop'; readonly node: NodeId };

/** The progress messages with which the leader waits for the process at a new address. No field tells that state. */
const AWAITS_NODE = /^(no response from|identifying the process at) /;

/** `fencepost member list`, `add`, `promote`, `remove`, `replace`, `set-address`, `can-stop`. */
export const spec: CommandSpec = {
  operands:
    'list | add <node> <host:port> | promote <node> | remove <node> | replace <node> [host:port] | set-address <node> <host:port> | can-stop <node>',
  options: [
    {
      flag: 'force',
      about: 'apply the change even if the cluster may lose its majority, after printing a warning',
    },
    ...CLUSTER_OPTIONS.filter(({ flag }) => flag !== 'timeout-ms'),
    {
      flag: 'timeout-ms',
      value: 'MS',
      about: 'give up if the cluster (default 10s) or a new node (default: no limit) does not respond for this long',
    },
  ],
  subcommands: [
    {
      name: 'list',
      operands: '',
      about: 'show the members as the leader sees them.',
      takes: (flag) => flag !== 'force',
    },
    {
      name: 'replace',
      operands: '<node> [host:port]',
      about: `replace a member that has lost its disk. First start the node with an empty data directory, on the same
  machine or another. Leave out --form, with which the node could bootstrap a second cluster. The cluster then
  copies its data to the new directory.`,
    },
    {
      name: 'add',
      operands: '<node> <host:port>',
      about: `add a learner, which is a member that receives the data but does not vote. First start the node with an
  empty data directory and without --form.`,
    },
    {
      name: 'promote',
      operands: '<node>',
      about: `make a learner a voter once it has caught up. Prefer an odd number of voters.
  Four voters tolerate no more failures than three.`,
    },
    { name: 'remove', operands: '<node>', about: 'remove a member. Then stop the node and delete its data directory.' },
    {
      name: 'set-address',
      operands: '<node> <host:port>',
      about: 'change the address of a member that has moved with its data directory.',
    },
    {
      name: 'can-stop',
      operands: '<node>',
      about:
        'check that a majority of the voters works without this member. It changes nothing. --json prints the fields canStop and reason.',
      takes: (flag) => flag !== 'force',
    },
  ],
  notes: `host:port is the member's peerAddress, at which the other members reach it (usually port 7201). The command reports
progress until the change is complete. You can interrupt it safely, and run the same command again to resume.`,
  exitCodes:
    'Exit codes: 0 success, or the change was already made; 1 can-stop advises against the stop; 2 usage error; 3 the\ncluster was unreachable or returned an error.',
  async run(input, io) {
    const change = readChange(input);
    const force = input.has('force');
    const onlyReads = change === undefined || change.type === 'canStop';
    if (onlyReads && force) input.addProblem('--force applies only to a membership change');
    const where = readEndpoints(input, io);
    input.finish();
    const json = input.has('json');
    return await withCluster(io, where, async (cluster) => {
      if (change === undefined) return await list(cluster, io, json);
      if (change.type === 'canStop') {
        const verdict = await canStop(cluster, change.node, where.timeoutMs);
        io.out(json ? printableJson(verdict) : toned(verdict.reason, verdict.canStop ? 'good' : 'bad', io.colour));
        return verdict.canStop ? EXIT.ok : EXIT.no;
      }
      // The cluster's response is the same after a removal as for a name that was never a member.
      const unknown = change.type === 'remove' && (await isUnknown(cluster, change.node));
      const nodeWaitMs = input.has('timeout-ms') ? where.timeoutMs : Infinity;
      const answer = await applyChange(cluster, change, { force, nodeWaitMs }, io);
      const progress = unknown ? `nothing was removed: ${answer.progress}` : answer.progress;
      const known = { fromLeader: true, members: answer.members };
      if (json) io.out(printableJson({ progress, members: membersAsJson(known) }));
      else io.out(`${toned(progress, unknown ? 'strong' : 'good', io.colour)}\n\n${memberTable(known, io.colour)}`);
      return EXIT.ok;
    });
  },
};

async function list(cluster: Cluster, io: Io, json: boolean): Promise<number> {
  const nodes = await queryEndpoints(cluster);
  const known = membersOf(nodes);
  if (json) io.out(printableJson(membersAsJson(known)));
  else if (known.members.length > 0) io.out(memberTable(known, io.colour));
  for (const node of nodes) if ('error' in node) io.err(toned(`${node.endpoint}: ${node.error}`, 'bad', io.colour));
  return known.members.length > 0 ? EXIT.ok : EXIT.failed;
}

/** Whether the cluster reports its members, and `node` is not among them. */
async function isUnknown(cluster: Cluster, node: NodeId): Promise<boolean> {
  // The leader's response ends the wait, because the member that is to be removed often does not respond.
  const queries = cluster.endpoints.map((endpoint) => queryStatus(cluster, endpoint));
  const all = Promise.all(queries).then(membersOf);
  const { members } = await Promise.race([
    all,
    ...queries.map(async (query) => {
      const known = membersOf([await query]);
      return known.fromLeader ? known : await all;
    }),
  ]);
  return members.length > 0 && !members.some((member) => member.node === node);
}

/**
 * Repeats the call until the change is complete. The cluster long-polls each call while the change is pending. Throws
 * once the new node has not responded for `nodeWaitMs`. A node that is catching up may take any time.
 */
async function applyChange(
  cluster: Cluster,
  change: MemberChange,
  { force, nodeWaitMs }: { readonly force: boolean; readonly nodeWaitMs: number },
  io: Io,
): Promise<ChangeMembersAnswer> {
  let forced = false;
  let lastProgress = '';
  let respondedAtMs = performance.now();
  while (performance.now() - respondedAtMs < nodeWaitMs || !AWAITS_NODE.test(lastProgress)) {
    try {
      const { answer } = await cluster.call({ type: 'changeMembers', change, force: forced });
      if (answer.done) return answer;
      if (answer.progress !== lastProgress) io.err(printable(answer.progress));
      lastProgress = answer.progress;
      if (!AWAITS_NODE.test(lastProgress)) respondedAtMs = performance.now();
    } catch (error) {
      // Force the change only after a rejection that `--force` can override, and print the reason first.
      if (!(error instanceof FencepostError) || !force || forced) throw error;
      if (error.code !== 'WOULD_LOSE_QUORUM' && change.type !== 'setAddress') throw error;
      io.err(toned(`${error.message}. Forced: the cluster may be unavailable until this is fixed`, 'bad', io.colour));
      forced = true;
    }
  }
  const text = `${change.node} did not respond within ${nodeWaitMs} ms. Start it or correct its address, and run the command again.`;
  throw new ClusterError('TIMED_OUT', text);
}

function readChange(input: Input): Request | undefined {
  const word = input.operand('the subcommand');
  const action = ACTIONS.find((each) => each === word);
  if (action === undefined) {
    if (word !== '')
      input.addProblem(`the subcommand must be one of ${ACTIONS.join(', ')}, not ${JSON.stringify(word)}`);
    return undefined;
  }
  if (action === 'list') return undefined;
  const node = input.node();
  switch (action) {
    case 'can-stop':
      return { type: 'canStop', node };
    case 'promote':
    case 'remove':
      return { type: action, node };
    case 'add':
      return { type: action, node, peerAddress: readAddress(input, input.operand('host:port')) };
    case 'replace': {
      const text = input.optionalOperand();
      return { type: action, node, peerAddress: text === undefined ? undefined : readAddress(input, text) };
    }
    case 'set-address':
      return { type: 'setAddress', node, peerAddress: readAddress(input, input.operand('host:port')) };
  }
}

function readAddress(input: Input, text: string): string {
  if (text !== '' && parseAddress(text) === undefined)
    input.addProblem(`the address must be HOST:PORT with a port from 1 to 65535, not ${JSON.stringify(text)}`);
  return text;
}
