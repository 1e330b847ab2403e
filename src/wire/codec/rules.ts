/**
 * The rules that the internal `.proto` files name. Each returns a valid value, or throws an error that names the field.
 * `decodeInternal` adds the name of the record.
 */
import type { Metadata } from '../../base/api.js';
import { domainProblem, leasedDomainProblem, MAX_SLOTS } from '../../base/domain.js';
import {
  type BootId,
  type DirectoryId,
  type Domain,
  type Incarnation,
  isHexId,
  isNodeId,
  isRequestId,
  type NodeId,
  type RequestId,
} from '../../base/ids.js';
import type { Revision } from '../../base/revision.js';
import { isCleanString } from '../../base/utf8.js';

type Rule<Raw, Valid = Raw> = (value: Raw, field: string) => Valid;

/** An integer from 1. */
export const positive: Rule<number> = (value, field) => (value > 0 ? value : reject(field, 'is 0'));
/** A revision, or 0 for none. */
export const revision: Rule<number, Revision> = (value) => value as Revision;
/** The revision of an entry: never 0. */
export const token = positive as Rule<number, Revision>;
/** A number of slots: 1 for an exclusive domain. */
export const slotCount: Rule<number> = (value, field) =>
  value <= MAX_SLOTS ? positive(value, field) : reject(field, `is ${value}; at most ${MAX_SLOTS} are allowed`);

/** A string that may contain damaged characters, because it is only displayed. */
export const anyText: Rule<string> = (value) => value;
/** A string of any length. */
export const text: Rule<string> = (value, field) =>
  isCleanString(value) ? value : reject(field, 'is not valid UTF-8');
/** A non-empty string. */
export const name: Rule<string> = (value, field) => (value === '' ? reject(field, 'is empty') : text(value, field));

/** A domain or a semaphore name. */
export const domain: Rule<string, Domain> = (value, field) => checkedDomain(value, field, domainProblem(value));
/** A name that can be leased: a domain or a semaphore slot. */
export const leasedDomain: Rule<string, Domain> = (value, field) =>
  checkedDomain(value, field, leasedDomainProblem(value));

/** A request id in its canonical, lower-case form. */
export const requestId: Rule<string, RequestId> = (value, field) =>
  isRequestId(value) ? value : reject(field, `'${value}' is not a valid request id`);
/** A node id. */
export const nodeId: Rule<string, NodeId> = (value, field) =>
  isNodeId(value) ? value : reject(field, `'${value}' is not a valid node id`);

const hexId: Rule<string> = (value, field) =>
  isHexId(value) ? value : reject(field, `'${value}' is not 32 hex digits`);
const hexIdOrEmpty: Rule<string> = (value, field) => (value === '' ? value : hexId(value, field));

/** The id of one run of a process. */
export const bootId = hexId as Rule<string, BootId>;
/** The identity of a data directory. */
export const directoryId = hexId as Rule<string, DirectoryId>;
export const directoryIdOrEmpty = hexIdOrEmpty as Rule<string, DirectoryId | ''>;
/** The id of a cluster incarnation. */
export const incarnation = hexId as Rule<string, Incarnation>;
export const incarnationOrEmpty = hexIdOrEmpty as Rule<string, Incarnation | ''>;

/** Pairs with sorted and distinct keys. Their order is part of the replicated state. */
export function metadata(pairs: Metadata, field: string): Metadata {
  let before: string | undefined;
  for (const [key, value] of pairs) {
    if (before !== undefined && key <= before) reject(field, 'is not sorted by key');
    before = text(key, field);
    text(value, field);
  }
  // A list that was built with `push` has room for 17 pairs, and this one lives as long as its lease.
  return pairs.length === 0 ? pairs : pairs.slice();
}

/** The rule of every enum. Number 0 means "unspecified" and is never written. */
export function label<Label>(labels: readonly (Label | undefined)[], number: number, field: string): Label {
  return labels[number] ?? reject(field, `${number} is not known to this version`);
}

/** The rule of every tag of a known field. */
export function wireType(tag: number, expected: number, field: string): void {
  if ((tag & 7) !== expected) reject(field, `has wire type ${tag & 7}`);
}

/** Rejects a message without a required nested message. */
export function missing(field: string): never {
  reject(field, 'is missing');
}

/** Rejects a message whose oneof has no known field. */
export function unknownKind(oneof: string): never {
  reject(oneof, 'is not set, or has a kind that this version does not know');
}

function checkedDomain(value: string, field: string, problem: string | undefined): Domain {
  return problem === undefined ? (value as Domain) : reject(field, problem);
}

function reject(field: string, problem: string): never {
  throw new RangeError(`${field} ${problem}`);
}
