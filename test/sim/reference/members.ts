/** Member keys and quorum arithmetic for the reference model. */
import type { Configuration, Member } from '../../../src/raft/types.js';

/** Caches each node's last key. Most nodes keep one directory for a whole run, and every message needs two keys. */
const KEYS = new Map<string, { readonly directory: string; readonly key: string }>();

/** Returns a (node, directory) pair as one string. */
export function keyOf({ node, directory }: Member): string {
  const known = KEYS.get(node);
  if (known?.directory === directory) return known.key;
  const key = `${node}/${directory}`;
  KEYS.set(node, { directory, key });
  return key;
}

/** Returns the member's key, or undefined without a member. */
export function optionalKey(member: Member | undefined): string | undefined {
  return member === undefined ? undefined : keyOf(member);
}

/** Returns the node part of a key. */
export function nodeOf(key: string): string {
  return key.slice(0, key.indexOf('/'));
}

/** A configuration, prepared for counting quorums. */
export interface Electorate {
  /** The index of the configuration's entry. */
  readonly index: number;
  readonly configuration: Configuration;
  /** One set of voters, or the incoming and the outgoing voters of a joint configuration. */
  readonly voterSets: readonly (readonly string[])[];
  /** All members, including learners. */
  readonly listed: ReadonlySet<string>;
}

/** Prepares the configuration of the entry at `index`. */
export function electorate(index: number, configuration: Configuration): Electorate {
  const voterSets = [configuration.voters, configuration.outgoing].filter((voterSet) => voterSet.length > 0);
  const all = [...configuration.voters, ...configuration.outgoing, ...configuration.learners];
  return {
    index,
    configuration,
    voterSets: voterSets.map((voterSet) => voterSet.map(keyOf)),
    listed: new Set(all.map(keyOf)),
  };
}

/** Whether a majority of every voter set satisfies `yes`. */
export function majority({ voterSets }: Electorate, yes: (voter: string) => boolean): boolean {
  return voterSets.every((voterSet) => 2 * voterSet.filter(yes).length > voterSet.length);
}

/** Returns the highest value that a majority of every voter set has reached, or 0 if there is none. */
export function reached(config: Electorate, valueOf: (voter: string) => number): number {
  let best = 0;
  for (const voterSet of config.voterSets) {
    for (const voter of voterSet) {
      const value = valueOf(voter);
      if (value > best && majority(config, (other) => valueOf(other) >= value)) best = value;
    }
  }
  return best;
}
