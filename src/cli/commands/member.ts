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
import { ask, membersOf } from './status.js';

const ACTIONS = ['list', 'add', 'promote', 'remove', 'replace', 'set-address'] as const;

/** `fencepost member list`, `add`, `promote`, `remove`, `replace`, `set-address`. */
export const spec: CommandSpec = {
  operands:
    'list | add <node> <host:port> | promote <node> | remove <node> | replace <node> [host:port] | set-address <node> <host:port>',
  options: [
    {
      flag: 'force',
      about: 'also what may make the cluster stand still; says first what is in the way',
    },
    ...CLUSTER_OPTIONS.filter(({ flag }) => flag !== 'timeout-ms'),
    { flag: 'timeout-ms', value: 'MS', about: 'give up when the cluster does not answer for so long (default 10000)' },
  ],
  notes: `list: who is a member, as the leader sees them.
replace: the disk of a member is lost. Start its node with an empty data directory (--form may stay), there or on another
  machine, then replace it: the new directory gets the data and takes the place of the lost one.
add: a new member, which learns and does not vote. Start its node first, with an empty directory and without --form.
promote: lets it vote, once it has caught up. An even number of voters survives no more failures than one less.
remove: takes a member out. Stop its node afterwards and delete its data directory.
set-address: the member runs elsewhere now, with its data directory.

host:port is where the other members find it (its peerAddress, port 7201). Each change goes on until it is done and says
what it waits for. Interrupting it loses nothing: the same command goes on, as often as you like.`,
  exitCodes: 'Exit codes: 0 done, or it was so already; 2 wrong usage; 3 the cluster did not answer or refused.',
  async run(input, io) {
    const change = readChange(input);
    const force = input.has('force');
    if (change === undefined && force) input.fault('--force goes with a change');
    const where = readEndpoints(input, io);
    input.finish('member');
    const json = input.has('json');
    return await withCluster(io, where, async (cluster) => {
      if (change === undefined) return await list(cluster, io, json);
      const { progress, members } = await carryOut(cluster, change, force, io);
      const known = { fromLeader: true, members };
      if (json) io.out(printableJson({ progress, members: membersAsJson(known) }));
      else io.out(`${toned(progress, 'good', io.colour)}\n\n${memberTable(known, io.colour)}`);
      return EXIT.ok;
    });
  },
};

async function list(cluster: Cluster, io: Io, json: boolean): Promise<number> {
  const nodes = await Promise.all(cluster.endpoints.map((endpoint) => ask(cluster, endpoint)));
  const known = membersOf(nodes);
  if (json) io.out(printableJson(membersAsJson(known)));
  else if (known.members.length > 0) io.out(memberTable(known, io.colour));
  for (const node of nodes) if ('error' in node) io.err(toned(`${node.endpoint}: ${node.error}`, 'bad', io.colour));
  return known.members.length > 0 ? EXIT.ok : EXIT.failed;
}

/** Repeats the call, which the cluster holds while there is something to wait for, until the change is done. */
async function carryOut(cluster: Cluster, change: MemberChange, force: boolean, io: Io): Promise<ChangeMembersAnswer> {
  let forced = false;
  let told = '';
  for (;;) {
    try {
      const { answer } = await cluster.call({ type: 'changeMembers', change, force: forced });
      if (answer.done) return answer;
      if (answer.progress !== told) io.err(printable(answer.progress));
      told = answer.progress;
    } catch (error) {
      // Forced only where it has to be and can be, and not before the reason is on the screen.
      if (!(error instanceof FencepostError) || !force || forced) throw error;
      if (error.code !== 'WOULD_LOSE_QUORUM' && change.type !== 'setAddress') throw error;
      io.err(toned(`${error.message}. Forced: the cluster may stand still until that is mended`, 'bad', io.colour));
      forced = true;
    }
  }
}

function readChange(input: Input): MemberChange | undefined {
  const word = input.operand('what to do');
  const action = ACTIONS.find((each) => each === word);
  if (action === undefined) {
    if (word !== '') input.fault(`member takes ${ACTIONS.join(', ')}, not ${JSON.stringify(word)}`);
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
    input.fault(`the address must be HOST:PORT with a port from 1 to 65535, not ${JSON.stringify(text)}`);
  return text;
}
