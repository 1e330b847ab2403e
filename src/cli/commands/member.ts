import { parseAddress } from '../../base/address.js';
import type { ChangeMembersAnswer, MemberChange } from '../../base/api.js';
import { FencepostError } from '../../client/errors.js';
import type { Cluster } from '../cluster.js';
import type { CommandSpec } from '../command.js';
import { CLUSTER_OPTIONS, readEndpoints, withCluster } from '../endpoints.js';
import type { Input } from '../input.js';
import { EXIT, type Io } from '../io.js';
import { membersAsJson, memberTable } from '../members.js';
import { printable, printableJson } from '../printable.js';
import { toned } from '../table.js';
import { queryStatus, membersOf } from './status.js';

const ACTIONS = ['list', 'add', 'promote', 'remove', 'replace', 'set-address'] as const;

/** `fencepost member list`, `add`, `promote`, `remove`, `replace`, `set-address`. */
export const spec: CommandSpec = {
  operands:
    'list | add <node> <host:port> | promote <node> | remove <node> | replace <node> [host:port] | set-address <node> <host:port>',
  options: [
    {
      flag: 'force',
      about: 'apply the change even if the cluster may lose quorum; prints the reason first',
    },
    ...CLUSTER_OPTIONS.filter(({ flag }) => flag !== 'timeout-ms'),
    { flag: 'timeout-ms', value: 'MS', about: 'give up if the cluster does not respond for this long (default 10000)' },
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
      about: `replace a member that has lost its disk. First start the node with an empty data directory (--form may stay
  set), on the same machine or another. The new directory receives the data and replaces the lost one.`,
    },
    {
      name: 'add',
      operands: '<node> <host:port>',
      about:
        'add a learner, a member that does not vote. First start the node with an empty directory and without --form.',
    },
    {
      name: 'promote',
      operands: '<node>',
      about: 'make a learner a voter once it has caught up. Four voters tolerate no more failures than three.',
    },
    { name: 'remove', operands: '<node>', about: 'remove a member. Then stop the node and delete its data directory.' },
    {
      name: 'set-address',
      operands: '<node> <host:port>',
      about: 'change the address of a member that has moved with its data directory.',
    },
  ],
  notes: `host:port is the member's peerAddress (usually port 7201). The command reports progress until the change is complete.
It is safe to interrupt: run the same command again to resume.`,
  exitCodes:
    'Exit codes: 0 success, or the change was already made; 2 usage error; 3 the cluster was unreachable or returned an\nerror.',
  async run(input, io) {
    const change = readChange(input);
    const force = input.has('force');
    if (change === undefined && force) input.addProblem('--force applies only to a membership change');
    const where = readEndpoints(input, io);
    input.finish('member');
    const json = input.has('json');
    return await withCluster(io, where, async (cluster) => {
      if (change === undefined) return await list(cluster, io, json);
      const { progress, members } = await applyChange(cluster, change, force, io);
      const known = { fromLeader: true, members };
      if (json) io.out(printableJson({ progress, members: membersAsJson(known) }));
      else io.out(`${toned(progress, 'good', io.colour)}\n\n${memberTable(known, io.colour)}`);
      return EXIT.ok;
    });
  },
};

async function list(cluster: Cluster, io: Io, json: boolean): Promise<number> {
  const nodes = await Promise.all(cluster.endpoints.map((endpoint) => queryStatus(cluster, endpoint)));
  const known = membersOf(nodes);
  if (json) io.out(printableJson(membersAsJson(known)));
  else if (known.members.length > 0) io.out(memberTable(known, io.colour));
  for (const node of nodes) if ('error' in node) io.err(toned(`${node.endpoint}: ${node.error}`, 'bad', io.colour));
  return known.members.length > 0 ? EXIT.ok : EXIT.failed;
}

/** Repeats the call until the change is complete. The cluster long-polls each call while the change is pending. */
async function applyChange(
  cluster: Cluster,
  change: MemberChange,
  force: boolean,
  io: Io,
): Promise<ChangeMembersAnswer> {
  let forced = false;
  let lastProgress = '';
  for (;;) {
    try {
      const { answer } = await cluster.call({ type: 'changeMembers', change, force: forced });
      if (answer.done) return answer;
      if (answer.progress !== lastProgress) io.err(printable(answer.progress));
      lastProgress = answer.progress;
    } catch (error) {
      // Force the change only after a rejection that `--force` can override, and print the reason first.
      if (!(error instanceof FencepostError) || !force || forced) throw error;
      if (error.code !== 'WOULD_LOSE_QUORUM' && change.type !== 'setAddress') throw error;
      io.err(toned(`${error.message}. Forced: the cluster may be unavailable until this is fixed`, 'bad', io.colour));
      forced = true;
    }
  }
}

function readChange(input: Input): MemberChange | undefined {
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
