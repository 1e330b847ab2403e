/** Encodes and decodes members, configurations and snapshot metadata. */
import type { Configuration, Member, MemberAddress, SnapshotMeta } from '../../raft/types.js';
import { checkFormat, directoryId, integer, name, nodeId, part, parts, wellFormed } from '../codec/fields.js';
import { uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, FORMAT, messageType } from '../codec/schema.js';

const CONFIGURATION = messageType('Configuration');

/** Encodes the payload of a configuration entry. */
export function encodeConfiguration(configuration: Configuration): Uint8Array {
  return encodeFields(CONFIGURATION, configurationFields(configuration));
}

/** Decodes the payload of a configuration entry. Throws `CorruptBytes`. */
export function decodeConfiguration(bytes: Uint8Array): Configuration {
  return readConfiguration(decodeFields(CONFIGURATION, bytes, 'configuration'));
}

/** Returns the fields of a Configuration message. */
export function configurationFields(configuration: Configuration): Fields {
  return {
    format: FORMAT,
    voters: configuration.voters.map(memberFields),
    outgoing: configuration.outgoing.map(memberFields),
    learners: configuration.learners.map(memberFields),
    addresses: configuration.addresses.map(addressFields),
  };
}

/** Validates the fields of a Configuration message. */
export function readConfiguration(fields: Fields): Configuration {
  const what = 'configuration';
  checkFormat(fields, what);
  return {
    voters: parts(fields, 'voters', what).map((member) => readMember(member, what)),
    outgoing: parts(fields, 'outgoing', what).map((member) => readMember(member, what)),
    learners: parts(fields, 'learners', what).map((member) => readMember(member, what)),
    addresses: parts(fields, 'addresses', what).map((address) => readAddress(address, what)),
  };
}

/** Returns the fields of a Member message. */
export function memberFields(member: Member): Fields {
  return { nodeId: member.node, directoryId: member.directory };
}

/** Validates the fields of a Member message. */
export function readMember(fields: Fields, what: string): Member {
  return { node: nodeId(fields, 'nodeId', what), directory: directoryId(fields, 'directoryId', what) };
}

function addressFields({ node, peerAddress }: MemberAddress): Fields {
  return { nodeId: node, peerAddress: wellFormed(peerAddress, 'peerAddress') };
}

function readAddress(fields: Fields, what: string): MemberAddress {
  return { node: nodeId(fields, 'nodeId', what), peerAddress: name(fields, 'peerAddress', what) };
}

/** Returns the fields of a SnapshotMeta message. */
export function metaFields(meta: SnapshotMeta): Fields {
  return {
    index: uint64(meta.index, 'index'),
    term: uint64(meta.term, 'term'),
    configuration: configurationFields(meta.configuration),
    configurationIndex: uint64(meta.configurationIndex, 'configurationIndex'),
  };
}

/** Validates the fields of a SnapshotMeta message. */
export function readMeta(fields: Fields, what: string): SnapshotMeta {
  return {
    index: integer(fields, 'index', what),
    term: integer(fields, 'term', what),
    configuration: readConfiguration(part(fields, 'configuration', what)),
    configurationIndex: integer(fields, 'configurationIndex', what),
  };
}
