/** The claims of a Raft scenario. Each also returns the actual value, for the failure message. */
import * as view from '../../../../src/core/raft/view.js';
import type { Claim, ClaimResult } from './claims.js';
import { matches, parsePattern } from './network.js';
import type { RaftWorld } from './raft-world.js';
import { logText, memberText } from './text.js';

/** Compares `found` with the words, which have the form `5`, `= 5`, `>= 5` or `<= 5`. */
function number(found: number, words: readonly string[]): ClaimResult {
  const [operator = '=', value] = words.length === 1 ? ['=', ...words] : words;
  const claimed = Number(value);
  if (!Number.isInteger(claimed)) throw new Error(`not a number: ${value}`);
  const orders = { '=': found === claimed, '>=': found >= claimed, '<=': found <= claimed };
  if (!(operator in orders)) throw new Error(`not a comparison: ${operator}`);
  return { holds: orders[operator as keyof typeof orders], found: String(found) };
}

function text(found: string, words: readonly string[]): ClaimResult {
  const claimed = words.join(' ');
  return { holds: found === claimed, found };
}

function outcome(world: RaftWorld, name: string, claimed: string): ClaimResult {
  const operation = world.clients.operations.get(name);
  if (operation === undefined) throw new Error(`unknown operation ${name}`);
  const found = operation.outcome;
  return { holds: found === claimed || found.startsWith(`${claimed} `), found };
}

function sent(world: RaftWorld, words: readonly string[], from: number): ClaimResult {
  const pattern = parsePattern(words);
  const found = world.network.sent.slice(from).filter((packet) => matches(pattern, packet));
  return { holds: found.length > 0, found: found.length === 0 ? 'not sent' : `sent ${found.length} times` };
}

/** The claims by their first word. */
export const RAFT_CLAIMS: Readonly<Record<string, Claim<RaftWorld>>> = {
  /** `leader A`, `leader none`, `leader some`: the leader of the highest term. */
  leader: (world, words) => {
    const found = world.leader()?.name ?? 'none';
    return { holds: words[0] === 'some' ? found !== 'none' : words[0] === found, found };
  },
  role: (world, [name = '', ...words]) => text(view.roleName(world.node(name).up().raft), words),
  follows: (world, [name = '', ...words]) => {
    const leader = view.leaderOf(world.node(name).up().raft);
    return text(leader === undefined ? 'none' : memberText(leader), words);
  },
  /** `term B = 2`, `term * <= 2`. */
  term: (world, [name = '', ...words]) => {
    const nodes = name === '*' ? world.runningNodes() : [world.node(name)];
    const findings = nodes.map((node) => number(node.view().term, words));
    return findings.find((finding) => !finding.holds) ?? { holds: true, found: 'that it holds' };
  },
  /** `vote B t2 = A`: the first vote that B has sent in that term. */
  vote: (world, [name = '', term = '', , ...words]) => text(world.voteIn(name, Number(term.slice(1))), words),
  committed: (world, [name = '', ...words]) => number(world.node(name).view().commit, words),
  stable: (world, [name = '', ...words]) => number(world.node(name).view().stable, words),
  last: (world, [name = '', ...words]) => number(world.node(name).view().last, words),
  log: (world, [name = '', ...words]) => {
    const node = world.node(name).view();
    return text(logText(node.entries(node.compactionPoint.index, node.last)), words);
  },
  /** `disk B [1 1:x]`: the durable log. */
  disk: (world, [name = '', ...words]) => text(logText(world.node(name).disk.image.entries), words),
  applied: (world, [name = '', ...words]) => text(`[${world.node(name).up().state.join(' ')}]`, words),
  /** `match A B = 3`: leader A's match index for B. */
  match: (world, [leader = '', name = '', ...words]) => {
    const of = world
      .node(leader)
      .view()
      .matches.find((follower) => memberText(follower.member) === name);
    return number(of?.match ?? -1, words);
  },
  /** `proved B>A 3`: the index that the latest append reply on this link acknowledged. */
  proved: (world, [link = '', ...words]) => {
    const { message } = world.network.last(parsePattern([link, 'AEr']));
    return number(
      message.type === 'appendReply' && message.result.type === 'matched' ? message.result.index : -1,
      words,
    );
  },
  acked: (world, [name = '']) => outcome(world, name, 'acked'),
  pending: (world, [name = '']) => outcome(world, name, 'pending'),
  unknown: (world, [name = '']) => outcome(world, name, 'unknown'),
  refused: (world, [name = '', reason]) => outcome(world, name, reason === undefined ? 'refused' : `refused ${reason}`),
  sees: (world, [name = '', ...words]) =>
    text(`[${(world.clients.operations.get(name)?.sees ?? []).join(' ')}]`, words),
  /** `sent` covers the messages of the previous command, and `ever` all messages since the start. */
  sent: (world, words) => sent(world, words, world.sentBefore),
  ever: (world, words) => sent(world, words, 0),
  held: (world, words) => {
    const found = world.network.held.filter((packet) => matches(parsePattern(words), packet));
    return { holds: found.length > 0, found: `${found.length} held` };
  },
  running: (world, [name = '']) => ({ holds: world.node(name).running !== undefined, found: 'its process state' }),
};
