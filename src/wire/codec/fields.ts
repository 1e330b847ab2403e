/**
 * Strict accessors for the fields of a decoded message. Each returns a validated value, or throws a `CorruptBytes` that
 * names the message (`what`) and the field.
 */
import { violation } from '../../base/assert.js';
import { domainProblem, leasedDomainProblem, MAX_SLOTS } from '../../base/domain.js';
import {
  type BootId,
  type DirectoryId,
  type Domain,
  type Incarnation,
  isHexId,
  isNodeId,
  type NodeId,
  parseRequestId,
  type RequestId,
} from '../../base/ids.js';
import type { Revision } from '../../base/revision.js';
import { CorruptBytes } from './corrupt.js';
import { checkFormatVersion } from './newer-format.js';
import { fromWire } from './numbers.js';
import { type Fields, FORMAT } from './schema.js';
import type { FieldWriter } from './writer.js';

const REPLACEMENT = '\ufffd';

/** Returns a record's format version. Rejects one that is missing or above `newest`. */
export function checkFormat(fields: Fields, what: string, newest = FORMAT): number {
  const format = integer(fields, 'format', what);
  checkFormatVersion(what, format, newest);
  return format;
}

/** True when an optional field or a message field was on the wire. */
export function has(fields: Fields, field: string): boolean {
  return Object.hasOwn(fields, field);
}

/** An integer from 0 to 2^53 − 1. */
export function integer(fields: Fields, field: string, what: string): number {
  return fromWire(fields[field], what, field);
}

/** An integer from 1 to 2^53 − 1. */
export function positive(fields: Fields, field: string, what: string): number {
  const value = integer(fields, field, what);
  if (value === 0) throw new CorruptBytes(what, `${field} is 0`);
  return value;
}

/** A revision, or 0 for none. */
export function revision(fields: Fields, field: string, what: string): Revision {
  return integer(fields, field, what) as Revision;
}

/** The revision of a grant: never 0. */
export function token(fields: Fields, field: string, what: string): Revision {
  return positive(fields, field, what) as Revision;
}

/** A boolean. */
export function flag(fields: Fields, field: string, what: string): boolean {
  const value = fields[field];
  if (typeof value !== 'boolean') throw new CorruptBytes(what, `${field} is not a boolean`);
  return value;
}

/**
 * A string of any length. Invalid UTF-8 decodes to U+FFFD or lone surrogates. Both are rejected, because two different
 * names could otherwise decode to the same string.
 */
export function text(fields: Fields, field: string, what: string): string {
  const value = anyText(fields, field, what);
  if (!isClean(value)) throw new CorruptBytes(what, `${field} is not valid UTF-8`);
  return value;
}

/** A string that may contain damaged characters, such as a message that is only displayed. */
export function anyText(fields: Fields, field: string, what: string): string {
  const value = fields[field];
  if (typeof value !== 'string') throw new CorruptBytes(what, `${field} is not a string`);
  return value;
}

/** A non-empty string. */
export function name(fields: Fields, field: string, what: string): string {
  const value = text(fields, field, what);
  if (value === '') throw new CorruptBytes(what, `${field} is empty`);
  return value;
}

/** A node id. */
export function nodeId(fields: Fields, field: string, what: string): NodeId {
  const value = text(fields, field, what);
  if (!isNodeId(value)) throw new CorruptBytes(what, `${field} '${value}' is not a valid node id`);
  return value;
}

/** The identity of a data directory. */
export function directoryId(fields: Fields, field: string, what: string): DirectoryId {
  return hexId(fields, field, what) as DirectoryId;
}

/** The id of a cluster incarnation. */
export function incarnation(fields: Fields, field: string, what: string): Incarnation {
  return hexId(fields, field, what) as Incarnation;
}

/** The id of one run of a process. */
export function bootId(fields: Fields, field: string, what: string): BootId {
  return hexId(fields, field, what) as BootId;
}

/** A request id in its canonical, lower-case form. */
export function requestId(fields: Fields, field: string, what: string): RequestId {
  const value = text(fields, field, what);
  const id = parseRequestId(value);
  if (id !== value) throw new CorruptBytes(what, `${field} '${value}' is not a valid request id`);
  return id;
}

/** A number of slots: 1 for an exclusive domain. */
export function slotCount(fields: Fields, field: string, what: string): number {
  const value = positive(fields, field, what);
  if (value > MAX_SLOTS) throw new CorruptBytes(what, `${field} is ${value}; at most ${MAX_SLOTS} are allowed`);
  return value;
}

/** A domain or a semaphore name. */
export function domain(fields: Fields, field: string, what: string): Domain {
  return checkedDomain(fields, field, what, domainProblem);
}

/** A name that can be leased: a domain or a semaphore slot. */
export function leasedDomain(fields: Fields, field: string, what: string): Domain {
  return checkedDomain(fields, field, what, leasedDomainProblem);
}

function checkedDomain(
  fields: Fields,
  field: string,
  what: string,
  problemOf: (text: string) => string | undefined,
): Domain {
  const value = anyText(fields, field, what);
  const problem = problemOf(value);
  if (problem !== undefined) throw new CorruptBytes(what, `${field} ${problem}`);
  return value as Domain;
}

/** A repeated field of request ids. It is empty if absent. */
export function requestIds(fields: Fields, field: string, what: string): readonly RequestId[] {
  const value = fields[field];
  if (!Array.isArray(value)) throw new CorruptBytes(what, `${field} is not a list`);
  const elements: readonly unknown[] = value;
  return elements.map((element) => requestId({ [field]: element }, field, what));
}

/** A bytes field. It is empty if absent. */
export function bytes(fields: Fields, field: string, what: string): Uint8Array {
  const value = fields[field];
  // protobufjs returns an empty Array for an absent field, and an empty Buffer for an empty one.
  if (Array.isArray(value) || (value instanceof Uint8Array && value.length === 0)) return new Uint8Array(0);
  if (value instanceof Uint8Array) return value;
  throw new CorruptBytes(what, `${field} is not a byte array`);
}

/** A required nested message. */
export function part(fields: Fields, field: string, what: string): Fields {
  const value = fields[field];
  if (!isFields(value)) throw new CorruptBytes(what, `${field} is missing`);
  return value;
}

/** A repeated field of nested messages. It is empty if absent. */
export function parts(fields: Fields, field: string, what: string): readonly Fields[] {
  const value = fields[field];
  if (!Array.isArray(value)) throw new CorruptBytes(what, `${field} is not a list`);
  // Array.isArray narrows to any[], so the elements are widened to unknown and checked.
  const elements: readonly unknown[] = value;
  for (const element of elements)
    if (!isFields(element)) throw new CorruptBytes(what, `${field} is not a list of messages`);
  return elements as readonly Fields[];
}

/** The name of the field that is set in a oneof. */
export function variant(fields: Fields, oneof: string, what: string): string {
  const value = fields[oneof];
  if (typeof value !== 'string')
    throw new CorruptBytes(what, `${oneof} is not set, or has a kind that this version does not know`);
  return value;
}

/** An enum's values, in the order of their wire numbers from 1. Number 0 means "unspecified" and is never written. */
export type Names<T extends string> = readonly T[];

/** Returns the wire number of an enum value. */
export function enumNumber<T extends string>(names: Names<T>, value: T): number {
  const at = names.indexOf(value);
  if (at < 0) throw violation`'${value}' has no number on the wire`;
  return at + 1;
}

/** Reads an enum field. Rejects 0 and unknown numbers. */
export function enumName<T extends string>(names: Names<T>, fields: Fields, field: string, what: string): T {
  const number = integer(fields, field, what);
  const value = names[number - 1];
  if (value === undefined) throw new CorruptBytes(what, `${field} ${number} is not known to this version`);
  return value;
}

/** Returns `value`, and asserts that it has no lone surrogate or U+FFFD. Such a string would not survive decoding. */
export function wellFormed(value: string, what: string): string {
  if (!isClean(value)) throw violation`${what} is not a well-formed string`;
  return value;
}

/** Writes a string with the assertion of {@link wellFormed}. An ASCII string needs no second pass. */
export function writeWellFormed(writer: FieldWriter, field: number, value: string, what: string): void {
  if (!writer.text(field, value)) wellFormed(value, what);
}

function isClean(value: string): boolean {
  return value === '' || (value.isWellFormed() && !value.includes(REPLACEMENT));
}

function hexId(fields: Fields, field: string, what: string): string {
  const value = text(fields, field, what);
  if (!isHexId(value)) throw new CorruptBytes(what, `${field} '${value}' is not 32 hex digits`);
  return value;
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !(value instanceof Uint8Array);
}
