/** The claims of a lease scenario. */
import type { Domain } from '../../../../src/base/ids.js';
import { leaseOf, queueOf } from '../../../../src/core/lease/lookup.js';
import { entryCodec } from '../../../../src/wire/record/command.js';
import { hashState } from '../../../support/hash-state.js';
import type { Claim, ClaimResult } from './claims.js';
import { matches, parsePattern } from './network.js';
import { traceName } from './replica-text.js';
import type { ReplicaWorld } from './replica-world.js';

function is(found: string, words: readonly string[]): ClaimResult {
  const claimed = words.join(' ');
  return { holds: found === claimed || found.startsWith(`${claimed} `), found };
}

/** The claims by their first word. */
export const REPLICA_CLAIMS: Readonly<Record<string, Claim<ReplicaWorld>>> = {
  /** `leader A`, `leader none`, `leader some`. */
  leader: (world, words) => {
    const found = world.leader()?.name ?? 'none';
    return { holds: words[0] === 'some' ? found !== 'none' : words[0] === found, found };
  },
  /** `answer x granted 5`, `answer n ended expired`, `answer n pending`: the outcome starts with these words. */
  answer: (world, [name, ...words]) => is(world.clients.operation(name).outcome, words),
  /** `token x < y`. */
  token: (world, [left, operator, right]) => {
    const [a, b] = [world.clients.operation(left).lease?.token ?? 0, world.clients.operation(right).lease?.token ?? 0];
    return {
      holds: operator === '<' ? a < b : a === b,
      found: `${a - world.clients.base} and ${b - world.clients.base}`,
    };
  },
  /** `domain d at B = free`, `domain d at B = 5`: the domain's token in B's applied state. */
  domain: (world, [domain, , name = '', , ...words]) => {
    const lease = leaseOf(world.node(name).up().context.lease, domain as Domain);
    return is(lease === undefined ? 'free' : String(lease.token - world.clients.base), words);
  },
  /** `queue d at B = 2`: the number of waiters in B's applied state. */
  queue: (world, [domain, , name = '', , ...words]) =>
    is(String(queueOf(world.node(name).up().context.lease, domain as Domain).length), words),
  /** All running members have the same applied index and state hash. */
  'equal-states': (world) => {
    const states = [...world.nodes.values()]
      .filter((node) => node.running !== undefined)
      .map((node) => node.up().context);
    const hashes = states.map(({ applied, lease }) => `${applied}:${hashState(lease)}`);
    return { holds: new Set(hashes).size === 1, found: hashes.join(' ') };
  },
  /** `logged B checkpoint`: B's log contains an entry of this type. */
  logged: (world, [name = '', what = '']) => {
    const view = world.node(name).view();
    const types = view
      .entries(view.compactionPoint.index, view.last)
      .map((entry) => (entry.kind === 'command' ? traceName(entryCodec.decode(entry.payload)) : entry.kind));
    return { holds: types.some((type) => type === what), found: types.join(' ') };
  },
  /** `count A>B HB 2`: the previous command sent at most this many matching messages. */
  count: (world, words) => {
    const pattern = parsePattern(words.slice(0, -1));
    const found = world.network.sent.slice(world.sentBefore).filter((packet) => matches(pattern, packet));
    return { holds: found.length <= Number(words.at(-1)), found: String(found.length) };
  },
  /** `revision A = 5`: the revision of A's applied state. */
  revision: (world, [name = '', , ...words]) =>
    is(String(world.node(name).up().context.lease.revision - world.clients.base), words),
  running: (world, [name = '']) => {
    const holds = world.node(name).running !== undefined;
    return { holds, found: holds ? 'running' : 'not running' };
  },
  held: (world, words) => {
    const found = world.network.held.filter((packet) => matches(parsePattern(words), packet));
    return { holds: found.length > 0, found: `${found.length} held` };
  },
};
