/**
 * The commands of a Raft scenario; test/suites/scenario/README.md describes the language. After each command, the world
 * runs every event that the scenario does not hold back.
 */
import type { Message } from '../../../../src/core/raft/types.js';
import * as view from '../../../../src/core/raft/view.js';
import { deepFreeze } from './freeze.js';
import { NETWORK_COMMANDS } from './network-commands.js';
import type { SimNode } from './node.js';
import type { RaftWorld } from './raft-world.js';
import { member, parseChange, parseConfiguration, parseLog, parseMember, parsePosition, payloadOf } from './text.js';

type Command = (world: RaftWorld, words: readonly string[]) => void;

/** Returns the word that follows `word`, or undefined if `word` is absent. */
function after(words: readonly string[], word: string): string | undefined {
  const at = words.indexOf(word);
  return at < 0 ? undefined : words[at + 1];
}

/** Returns the first word. Throws if there is none. */
function first(words: readonly string[], what: string): string {
  const [word] = words;
  if (word === undefined) throw new Error(`${what} is missing`);
  return word;
}

function termIn(words: readonly string[]): number {
  const word = words.find((candidate) => /^t\d+$/.test(candidate));
  return word === undefined ? 0 : Number(word.slice(1));
}

function configurationIn(words: readonly string[]): string {
  const at = words.findIndex((word) => word.startsWith('{'));
  return words
    .slice(at)
    .filter((word) => !/^t\d+$/.test(word))
    .join(' ');
}

/** Returns the node named by `at B`, or else the leader. */
function targetNode(world: RaftWorld, words: readonly string[]): SimNode {
  const at = after(words, 'at');
  const node = at === undefined ? world.leader() : world.node(at);
  if (node === undefined) throw new Error('there is no leader: name a member with "at"');
  return node;
}

/** Ticks `node` until it campaigns or leads. Prints a line if it does neither within the maximum election timeout. */
function campaign(world: RaftWorld, node: SimNode): void {
  const campaigns = (): boolean => {
    const { raft } = node.up();
    return view.roleName(raft) !== 'follower' && !(view.roleName(raft) === 'candidate' && before);
  };
  const before = view.roleName(node.up().raft) === 'candidate';
  const packets = world.network.sent.length;
  for (let ticks = 0; ticks <= world.settings.electionMaxTicks + 1; ticks++) {
    if (campaigns() || world.network.sent.slice(packets).some((packet) => packet.message.from === node.member)) return;
    world.tick(node);
  }
  world.print(`${node.name} does not campaign`);
}

/** Fires one member's election timeout. The others are first ticked until their leader stickiness has expired. */
function elect(world: RaftWorld, words: readonly string[]): void {
  const node = world.node(first(words, 'the member'));
  const others = world.runningNodes().filter((other) => other !== node && !view.isLeader(other.up().raft));
  for (const other of others) while (other.ticksSinceLeader < world.settings.electionMinTicks) world.tick(other);
  campaign(world, node);
}

/** Builds a message that no member of the scenario sends, such as one from an old version or from before the start. */
function forged(world: RaftWorld, words: readonly string[]): Message {
  const [link = '', kind = ''] = words;
  const [from, to] = link.split('>').map((name) => world.nodes.get(name)?.member ?? parseMember(name));
  if (from === undefined || to === undefined) throw new Error(`not a link: ${link}`);
  const term = termIn(words);
  const last = parsePosition(after(words, 'last') ?? '0@0');
  const prev = parsePosition(after(words, 'prev') ?? '0@0');
  const line = words.join(' ');
  const entries = parseLog(/\[.*\]/.exec(line)?.[0] ?? '[]', prev.index + Number(after(words, 'skip') ?? 0));
  const envelope = { from, to, term };
  switch (kind) {
    case 'RV':
      return {
        ...envelope,
        type: 'vote',
        last,
        attempt: Number(after(words, 'attempt') ?? 1),
        transfer: words.includes('transfer'),
      };
    case 'PV':
      return { ...envelope, type: 'preVote', last, attempt: Number(after(words, 'attempt') ?? 1) };
    case 'AE':
      return {
        ...envelope,
        type: 'append',
        prev,
        entries,
        commit: Number(after(words, 'commit') ?? 0),
        request: Number(after(words, 'request') ?? 1),
      };
    case 'HB':
      return {
        ...envelope,
        type: 'heartbeat',
        commit: Number(after(words, 'commit') ?? 0),
        round: Number(after(words, 'round') ?? 1),
      };
    case 'IS':
      return {
        ...envelope,
        type: 'installSnapshot',
        meta: world.node(from.node).disk.image.snapshot.meta,
        request: Number(after(words, 'request') ?? 1),
      };
    case 'TN':
      return { ...envelope, type: 'timeoutNow' };
    default:
      throw new Error(`cannot forge a ${kind}`);
  }
}

/** The commands by name. */
export const COMMANDS: Readonly<Record<string, Command>> = {
  // Setup
  set: (world, words) => {
    const pairs = words.map((word) => word.split('=') as [string, string]);
    const changed = Object.fromEntries(pairs.map(([name, value]) => [name, Number(value)]));
    for (const name of Object.keys(changed)) if (!(name in world.settings)) throw new Error(`unknown setting ${name}`);
    world.settings = { ...world.settings, ...changed };
  },
  disk0: (world, words) => {
    const log = parseLog(/\[.*\]/.exec(words.join(' '))?.[0] ?? '[]', 0);
    const vote = after(words, 'vote');
    const image = world.emptyImage({ voters: [], outgoing: [], learners: [], addresses: [] }, termIn(words));
    const hard = { term: termIn(words), vote: vote === undefined ? undefined : parseMember(vote) };
    world.images.set(first(words, 'the member'), { ...image, hard, entries: log });
  },
  nodes: (world, words) => {
    world.startAll(parseConfiguration(configurationIn(words)), termIn(words));
  },
  'A*': (world, words) => {
    world.startAll(parseConfiguration(configurationIn(words)), termIn(words) - 1);
    elect(world, ['A']);
    world.settle();
    if (world.leader()?.name !== 'A') throw new Error('A did not win the first election');
    for (let tick = 0; tick < world.settings.heartbeatTicks; tick++) world.tick(world.node('A'));
  },
  // Clients
  put: (world, words) => {
    const only = after(words, 'onlyInTerm');
    const name = first(words, 'the command');
    const term = only === undefined ? {} : { onlyInTerm: Number(only) };
    world.clients.start(name, 'put', targetNode(world, words), { type: 'propose', payload: payloadOf(name), ...term });
  },
  /** Changes the membership. New members are started with an empty disk. */
  conf: (world, words) => {
    const node = targetNode(world, words);
    const change = words.filter((word, at) => word !== 'at' && words[at - 1] !== 'at').join('');
    const to = parseChange(view.membershipOf(node.up().raft).configuration, change);
    for (const each of [...to.voters, ...to.learners]) if (!world.nodes.has(each.node)) world.join(each);
    world.clients.start(change, 'conf', node, { type: 'reconfigure', to });
  },
  read: (world, words) => {
    world.clients.start(first(words, 'the name'), 'read', targetNode(world, words));
  },
  renew: (world, words) => {
    world.clients.start(first(words, 'the name'), 'renew', targetNode(world, words));
  },
  // Network
  ...NETWORK_COMMANDS,
  /** Forges a message. `send raw` bypasses the codec, for messages that the wire format cannot express. */
  send: (world, words) => {
    if (words[0] === 'raw') {
      world.deliver(world.network.register(deepFreeze(forged(world, words.slice(1))), undefined));
      return;
    }
    const message = forged(world, words);
    world.send(
      message,
      message.type === 'installSnapshot' ? world.node(message.from.node).disk.image.snapshot : undefined,
    );
  },
  unreachable: (world, words) => {
    const [at = '', to = ''] = words;
    world.node(at).input({ type: 'unreachable', to: world.node(to).member });
  },
  // Elections
  elect,
  campaign: (world, words) => {
    campaign(world, world.node(first(words, 'the member')));
  },
  tick: (world, words) => {
    const names = words.filter((word) => /^[A-Z]$/.test(word));
    const times = Number(words.find((word) => /^\d+$/.test(word)) ?? 1);
    for (let tick = 0; tick < times; tick++) {
      const nodes = names.length === 0 ? world.runningNodes() : names.map((name) => world.node(name));
      for (const node of nodes) if (node.running !== undefined) world.tick(node);
      world.settle();
    }
  },
  /** Ticks a member until one tick of its election timeout is left. */
  ripen: (world, words) => {
    const node = world.node(first(words, 'the member'));
    const { timer } = node.up().raft;
    while (timer.elapsed < timer.timeout - 1) world.tick(node);
  },
  transfer: (world, words) => {
    const [to = ''] = words;
    targetNode(world, words).input({
      type: 'transfer',
      to: to === 'any' ? undefined : (world.nodes.get(to)?.member ?? member(to)),
    });
  },
  peerdown: (world, words) => {
    const [at = '', leader = ''] = words;
    world.node(at).input({ type: 'peerDown', leader: world.node(leader).member, term: termIn(words) });
  },
  stalled: (world, words) => {
    world.node(first(words, 'the member')).input({ type: 'stalled', stalled: words[1] !== 'over' });
  },
  // Disks and processes
  disk: (world, words) => {
    const { disk } = world.node(first(words, 'the member'));
    const what = words[1];
    if (what === 'stall') disk.stalled = true;
    else if (what === 'go') disk.stalled = false;
    else if (what === 'fail') disk.failing = true;
    else throw new Error(`the disk command takes stall, go or fail, not ${what}`);
  },
  fsync: (world, words) => {
    world.node(first(words, 'the member')).sync();
  },
  crash: (world, words) => {
    const names = words.filter((word) => word !== 'lose');
    for (const name of names) world.crash(world.node(name), words.includes('lose'));
  },
  restart: (world, words) => {
    for (const name of words) {
      const node = world.node(name);
      if (node.running !== undefined) world.crash(node, false);
      node.disk.stalled = false;
      node.disk.failing = false;
      node.start();
    }
  },
  wipe: (world, words) => {
    const node = world.node(first(words, 'the member'));
    world.crash(node, true);
    node.wipe();
    node.start();
  },
  pause: (world, words) => {
    world.node(first(words, 'the member')).paused = true;
  },
  resume: (world, words) => {
    const node = world.node(first(words, 'the member'));
    node.paused = false;
    for (const arrive of node.inbox.splice(0)) arrive();
  },
  // State machine
  applyhold: (world, words) => {
    world.node(first(words, 'the member')).applyHeld = true;
  },
  applygo: (world, words) => {
    const node = world.node(first(words, 'the member'));
    node.applyHeld = false;
    node.applyCommitted();
  },
  /** Delivers a late report of the state machine's applied index. */
  applied: (world, words) => {
    world.node(first(words, 'the member')).input({ type: 'applied', index: Number(words[1]) });
  },
  snap: (world, words) => {
    for (const name of words) world.node(name).saveSnapshot();
  },
  compact: (world, words) => {
    const node = world.node(first(words, 'the member'));
    const index = Number(words[1]);
    node.disk.compact(index);
    node.input({ type: 'compact', index });
  },
};
