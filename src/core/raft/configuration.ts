import { assert, violation } from '../../base/assert.js';
import { type ConfiguredMember, listMembers } from './member.js';
import { type VoterSets, voterSetsOf } from './quorum.js';
import type { Configuration, Entry, MemberKey, SnapshotMeta } from './types.js';

/** A configuration with its log index and derived data, computed once when the configuration takes effect. */
export interface ConfigurationRecord {
  /** The index of the configuration entry. The initial configuration has the incarnation's start index. */
  readonly index: number;
  readonly configuration: Configuration;
  readonly voterSets: VoterSets;
  readonly members: readonly ConfiguredMember[];
}

/** The snapshot's configuration, then one for each later configuration entry. The last is the current one. */
export type Configurations = ConfigurationRecord[];

/** Starts the list from a snapshot. Earlier records are dropped, so a replaced log cannot override the snapshot. */
export function startConfigurations(meta: SnapshotMeta): Configurations {
  assert(
    meta.configurationIndex <= meta.index,
    () => `the snapshot at ${meta.index} has a configuration from the later index ${meta.configurationIndex}`,
  );
  return [createRecord(meta.configurationIndex, meta.configuration)];
}

/** Returns the current configuration. A configuration takes effect when it is appended, not when it is committed. */
export function currentConfiguration(configurations: Configurations): ConfigurationRecord {
  const last = configurations.at(-1);
  assert(last !== undefined, 'there is no current configuration');
  return last;
}

/** Makes an appended entry's configuration current. Does nothing for other kinds of entry. */
export function adopt(configurations: Configurations, entry: Entry): void {
  if ((entry.kind === 'configuration') !== (entry.configuration !== undefined)) {
    throw violation`the kind ${entry.kind} of entry ${entry.index} does not match its configuration field`;
  }
  if (entry.configuration === undefined) return;
  if (entry.index <= currentConfiguration(configurations).index) {
    throw violation`configuration entry ${entry.index} is out of order`;
  }
  configurations.push(createRecord(entry.index, entry.configuration));
}

/** Drops the configurations at and after `from`, when the log is truncated there. */
export function revertConfigurations(configurations: Configurations, from: number): void {
  while (configurations.length > 1 && currentConfiguration(configurations).index >= from) configurations.pop();
  assert(currentConfiguration(configurations).index < from, () => `no configuration is left before ${from}`);
}

/** Returns the configuration that applied at `index`, which must not be before the oldest known configuration. */
export function configurationFor(configurations: Configurations, index: number): ConfigurationRecord {
  const found = configurations.findLast((candidate) => candidate.index <= index);
  assert(found !== undefined, () => `the configuration at ${index} is no longer known`);
  return found;
}

/** Returns the newest committed configuration and all later ones. A truncation may make any of them current again. */
export function openConfigurations(configurations: Configurations, commit: number): readonly ConfigurationRecord[] {
  return configurations.slice(configurations.indexOf(configurationFor(configurations, commit)));
}

/** Drops the configurations that were superseded at or before `index`. */
export function trimConfigurations(configurations: Configurations, index: number): void {
  while ((configurations[1]?.index ?? Infinity) <= index) configurations.shift();
}

/** Whether `key` is an incoming or an outgoing voter. A demoted voter counts until the joint configuration ends. */
export function isVoter(configuration: ConfigurationRecord, key: MemberKey): boolean {
  return configuration.voterSets.some((voterSet) => voterSet.includes(key));
}

/** Whether the configuration lists `key`, as a voter or as a learner. */
export function isListed(configuration: ConfigurationRecord, key: MemberKey): boolean {
  return configuration.members.some((listed) => listed.key === key);
}

function createRecord(index: number, configuration: Configuration): ConfigurationRecord {
  return { index, configuration, voterSets: voterSetsOf(configuration), members: listMembers(configuration) };
}
