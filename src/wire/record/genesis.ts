/** Encodes and decodes the bootstrap record (Genesis in `record.proto`). */
import type { Revision } from '../../base/revision.js';
import type { Genesis } from '../../replica/types.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { incarnation, integer, name, part, parts, positive, text, wellFormed } from '../codec/fields.js';
import { checkFormatVersion } from '../codec/newer-format.js';
import { uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, messageType } from '../codec/schema.js';
import { memberFields, readMember } from './configuration.js';
import { limitsFields, readLimits } from './limits.js';

const GENESIS = messageType('Genesis');
const EMPTY_FORMAT = 1;
/**
 * The format of a record that names a restored state. A version that reads only format 1 ignores the digest, so it
 * would start from an empty state and diverge. It cannot decode this format, and therefore cannot become a member.
 */
const RESTORED_FORMAT = 2;

/** Encodes the record. Equal records have equal bytes. */
export function encodeGenesis(genesis: Genesis): Uint8Array {
  return encodeFields(GENESIS, genesisFields(genesis));
}

/** Throws {@link CorruptBytes}. */
export function decodeGenesis(bytes: Uint8Array): Genesis {
  return readGenesis(decodeFields(GENESIS, bytes, 'genesis'));
}

/** Returns the fields of a Genesis message. */
export function genesisFields(genesis: Genesis): Fields {
  return {
    format: genesis.stateDigest === '' ? EMPTY_FORMAT : RESTORED_FORMAT,
    incarnation: genesis.incarnation,
    cluster: wellFormed(genesis.cluster, 'cluster'),
    base: uint64(genesis.history.base, 'base'),
    start: uint64(genesis.history.start, 'start'),
    startTerm: uint64(genesis.startTerm, 'startTerm'),
    holdMs: uint64(genesis.holdMs, 'holdMs'),
    limits: limitsFields(genesis.limits),
    members: genesis.members.map(memberFields),
    stateDigest: wellFormed(genesis.stateDigest, 'stateDigest'),
  };
}

/** Validates the fields of a Genesis message. The members must be non-empty, unique and sorted by node id. */
export function readGenesis(fields: Fields): Genesis {
  const what = 'genesis';
  checkFormatVersion(what, integer(fields, 'format', what), RESTORED_FORMAT);
  const members = parts(fields, 'members', what).map((member) => readMember(member, what));
  if (members.length === 0) throw new CorruptBytes(what, 'has no members');
  let before = '';
  for (const { node } of members) {
    if (node <= before) throw new CorruptBytes(what, 'members are not sorted by node id');
    before = node;
  }
  return {
    incarnation: incarnation(fields, 'incarnation', what),
    cluster: name(fields, 'cluster', what),
    history: {
      base: positive(fields, 'base', what) as Revision,
      start: integer(fields, 'start', what),
    },
    startTerm: integer(fields, 'startTerm', what),
    holdMs: integer(fields, 'holdMs', what),
    limits: readLimits(part(fields, 'limits', what), what),
    members,
    stateDigest: text(fields, 'stateDigest', what),
  };
}
