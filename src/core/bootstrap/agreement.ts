/** What the initial members must agree on, and the Genesis record that follows from it. */
import { digestBytes, digestHex } from '../../base/digest.js';
import { MAX_BOOTSTRAP_CLOCK_SPREAD_MS } from '../../base/limits.js';
import type { Revision } from '../../base/revision.js';
import { encodeUtf8 } from '../../base/utf8.js';
import type { MemberAddress } from '../raft/types.js';
import type { FormRequest, Genesis, Time } from '../replica/types.js';
import { baseOf, baseProblem } from './base.js';
import { clocksApart, statesDiffer } from './messages.js';
import type { BootstrapOptions } from './options.js';

/** One member's contribution to the Genesis record. */
export type Terms = Pick<FormRequest, 'initialMembersDigest' | 'unixUs' | 'stateDigest' | 'floor' | 'freezeMs'>;

/** A new record with the line to log, or no record and the reason why bootstrap fails. */
export interface Decision {
  readonly genesis: Genesis | undefined;
  readonly message: string;
}

/** Returns this member's terms. Of a setting and the value given to a restore, the safer one counts. */
export function termsOf({ members, restored, ...options }: BootstrapOptions, time: Time): Terms {
  const floor = highestFloor([options.floor, restored?.floor]);
  const freezeMs = Math.max(options.freezeMs, restored?.freezeMs ?? 0);
  return {
    initialMembersDigest: membersDigest(members),
    unixUs: Math.floor(time.unixMs * 1_000),
    stateDigest: restored?.digest ?? '',
    ...(floor !== undefined && { floor }),
    ...(freezeMs > 0 && { freezeMs }),
  };
}

/** Returns the reason why this member cannot create an incarnation together with `peer`, or undefined if it can. */
export function disagreement(options: BootstrapOptions, time: Time, peer: FormRequest): string | undefined {
  const own = termsOf(options, time);
  const { node } = peer.hello;
  if (peer.initialMembersDigest !== own.initialMembersDigest)
    return `${node} was started with a different list of members than this node: give all nodes the same "members"`;
  if (peer.stateDigest !== own.stateDigest) return statesDiffer(node, peer.stateDigest, own.stateDigest);
  const apartMs = Math.abs(peer.unixUs / 1_000 - time.unixMs);
  return apartMs > MAX_BOOTSTRAP_CLOCK_SPREAD_MS ? clocksApart(`${node} and this node`, apartMs) : undefined;
}

/** Decides the record from this member's terms and those of all other initial members, which must not disagree. */
export function decideGenesis(options: BootstrapOptions, time: Time, peers: readonly FormRequest[]): Decision {
  const { cluster, restored } = options;
  const terms = [termsOf(options, time), ...peers];
  const clocks = terms.map(({ unixUs }) => unixUs);
  const clock = Math.max(...clocks);
  // An operator may have given the floor or the freeze to only one member, which need not be this one.
  const floor = highestFloor(terms.map((each) => each.floor));
  const freezeMs = Math.max(...terms.map((each) => each.freezeMs ?? 0));
  // Each peer's clock was compared only with this node's clock. Two peers may be further apart.
  const apartMs = (clock - Math.min(...clocks)) / 1_000;
  const problem =
    apartMs > MAX_BOOTSTRAP_CLOCK_SPREAD_MS ? clocksApart('two members', apartMs) : baseProblem(clock, floor, restored);
  if (problem !== undefined) return { genesis: undefined, message: problem };
  const members = [options.self, ...peers.map(({ hello: { node, directory } }) => ({ node, directory }))];
  const base = baseOf(clock, floor, restored);
  const origin = restored === undefined ? '' : `; it is restored from a backup and grants nothing for ${freezeMs} ms`;
  return {
    message: `a new incarnation of cluster "${cluster}" begins at revision ${base}, decided by ${base === clock ? 'the clock' : 'the floor or the backup, with a margin'}${origin}`,
    genesis: {
      incarnation: options.incarnation,
      cluster,
      numbering: { base, start: 0 },
      startTerm: 0,
      freezeMs,
      limits: restored?.limits ?? options.limits,
      members: members.sort((left, right) => (left.node < right.node ? -1 : 1)),
      stateDigest: restored?.digest ?? '',
      ...(base > clock && { leadUs: base - clock }),
    },
  };
}

function highestFloor(floors: readonly (Revision | undefined)[]): Revision | undefined {
  const highest = Math.max(...floors.map((floor) => floor ?? 0));
  return highest === 0 ? undefined : (highest as Revision);
}

/** Digests the initial members' node ids, which must be the same on all of them. Addresses may differ. */
function membersDigest(members: readonly MemberAddress[]): string {
  const names = members.map(({ node }) => node).sort((left, right) => (left < right ? -1 : 1));
  return digestHex(digestBytes(encodeUtf8(names.join('\n'))));
}
