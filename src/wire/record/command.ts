/** Encodes and decodes state machine commands as log entry payloads (Command in `record.proto`). */
import { unreachable } from '../../base/assert.js';
import {
  ADVANCE_VERSION,
  COOL_DOWN_CONTROL_VERSION,
  HOLD_CHECKPOINT_VERSION,
  LATEST_CLUSTER_VERSION,
  MIN_HOLD_VERSION,
  SEMAPHORE_CHANGE_VERSION,
} from '../../base/cluster-version.js';
import { withMinHold } from '../../base/min-hold.js';
import type { Command, HeldFor, LeaseKey, SkipList, Timestamped } from '../../lease/commands.js';
import type { EntryCodec } from '../../replica/ports.js';
import { CorruptBytes } from '../codec/corrupt.js';
import {
  checkFormat,
  domain,
  flag,
  has,
  integer,
  leasedDomain,
  name,
  part,
  parts,
  positive,
  requestId,
  requestIds,
  revision,
  slotCount,
  text,
  token,
  variant,
  wellFormed,
  writeWellFormed,
} from '../codec/fields.js';
import { uint32, uint64 } from '../codec/numbers.js';
import { decodeFields, encodeFields, type Fields, FORMAT, messageType } from '../codec/schema.js';
import { FieldWriter } from '../codec/writer.js';
import { scanCommand } from './command-scan.js';
import { encodeConfiguration } from './configuration.js';
import { limitsChangeFields, readLimitsChange } from './limits.js';
import { readMetadata, writeMetadata } from './metadata.js';
import { readSemaphoreChange, semaphoreChangeFields } from './semaphore-change.js';

const COMMAND = messageType('Command');

type Of<T extends Command['type']> = Extract<Command, { readonly type: T }>;

const writer = new FieldWriter();

/** Encodes a command. Asserts that its numbers are in range and its strings are well formed. */
export function encodeCommand(command: Command): Uint8Array {
  // The two most frequent commands have hand-written encoders.
  if (command.type === 'acquire') return acquireBytes(command);
  if (command.type === 'release') return releaseBytes(command);
  // A command's type is also the name of its field in the oneof.
  return encodeFields(COMMAND, { format: formatOf(command), [command.type]: bodyOf(command) });
}

/** Returns the cluster version that a member must support to apply the command. */
function formatOf(command: Command): number {
  if (command.type === 'raiseVersion') return command.version;
  if (command.type === 'changeSemaphore') return SEMAPHORE_CHANGE_VERSION;
  if (command.type === 'checkpointHolds') return HOLD_CHECKPOINT_VERSION;
  if (command.type === 'forceRelease' && command.coolDown) return COOL_DOWN_CONTROL_VERSION;
  if (usesMinHold(command)) return MIN_HOLD_VERSION;
  return command.type === 'advance' ? ADVANCE_VERSION : FORMAT;
}

function usesMinHold(command: Command): boolean {
  if (command.type === 'acquire') return command.minHoldMs !== undefined;
  if (command.type === 'release') return command.heldMs !== undefined;
  return command.type === 'expire' && command.leases.some(({ heldMs }) => heldMs !== undefined);
}

/** Reads the optional field `heldMs`. */
export function readHeld(fields: Fields, what: string): HeldFor {
  return has(fields, 'heldMs') ? { heldMs: integer(fields, 'heldMs', what) } : {};
}

/** Decodes a command. Throws {@link CorruptBytes}. */
export function decodeCommand(bytes: Uint8Array): Command {
  return scanCommand(bytes) ?? decodeAnyCommand(bytes);
}

/** Decodes a command with `protobufjs`. Throws {@link CorruptBytes}. */
export function decodeAnyCommand(bytes: Uint8Array): Command {
  const fields = decodeFields(COMMAND, bytes, 'command');
  const format = checkFormat(fields, 'command', LATEST_CLUSTER_VERSION);
  const command = readCommand(fields);
  if (format !== formatOf(command))
    throw new CorruptBytes(`command ${command.type}`, `has format ${format} instead of ${formatOf(command)}`);
  return command;
}

function readCommand(fields: Fields): Command {
  const type = variant(fields, 'command', 'command');
  const what = `command ${type}`;
  const body = part(fields, type, what);
  switch (type) {
    case 'acquire':
      return withMinHold(
        {
          type,
          domain: domain(body, 'domain', what),
          requestId: requestId(body, 'requestId', what),
          holder: name(body, 'holder', what),
          ttlMs: positive(body, 'ttlMs', what),
          metadata: readMetadata(body, what),
          seenRevision: revision(body, 'seenRevision', what),
          atUnixMs: integer(body, 'atUnixMs', what),
          owner: text(body, 'owner', what),
          waitMs: integer(body, 'waitMs', what),
          coolDownMs: integer(body, 'coolDownMs', what),
          slots: slotCount(body, 'slots', what),
          principal: name(body, 'principal', what),
        },
        has(body, 'minHoldMs') ? positive(body, 'minHoldMs', what) : undefined,
      );
    case 'withdraw':
      return {
        type,
        domain: domain(body, 'domain', what),
        requestId: requestId(body, 'requestId', what),
        owner: text(body, 'owner', what),
        ...readHandoffFields(body, what),
      };
    case 'release':
      return {
        type,
        domain: leasedDomain(body, 'domain', what),
        token: token(body, 'token', what),
        owner: text(body, 'owner', what),
        ...readHeld(body, what),
        detached: requestIds(body, 'detached', what),
        atUnixMs: integer(body, 'atUnixMs', what),
      };
    case 'forceRelease':
      return {
        type,
        ...readKey(body, what),
        ...(has(body, 'coolDown') && flag(body, 'coolDown', what) && { coolDown: true }),
        note: text(body, 'note', what),
        by: text(body, 'by', what),
        ...readHandoffFields(body, what),
      };
    case 'changeSemaphore':
      return { type, ...readSemaphoreChange(body, what), by: text(body, 'by', what), ...readHandoffFields(body, what) };
    case 'limits':
      return { type, change: readLimitsChange(part(body, 'change', what), what), by: text(body, 'by', what) };
    case 'expire':
      return {
        type,
        term: integer(body, 'term', what),
        leases: parts(body, 'leases', what).map((lease) => ({
          domain: leasedDomain(lease, 'domain', what),
          token: token(lease, 'token', what),
          version: integer(lease, 'version', what),
          ...readHeld(lease, what),
          detached: requestIds(lease, 'detached', what),
        })),
        atUnixMs: integer(body, 'atUnixMs', what),
      };
    case 'endWait':
      return {
        type,
        term: integer(body, 'term', what),
        waits: parts(body, 'waits', what).map((wait) => ({
          requestId: requestId(wait, 'requestId', what),
          detached: requestIds(wait, 'detached', what),
        })),
        atUnixMs: integer(body, 'atUnixMs', what),
      };
    case 'endCoolDown':
      return {
        type,
        term: integer(body, 'term', what),
        domains: parts(body, 'domains', what).map((closed) => ({
          domain: leasedDomain(closed, 'domain', what),
          since: token(closed, 'since', what),
          detached: requestIds(closed, 'detached', what),
        })),
        atUnixMs: integer(body, 'atUnixMs', what),
      };
    case 'checkpoint':
      return {
        type,
        leases: parts(body, 'leases', what).map((lease) => ({
          domain: leasedDomain(lease, 'domain', what),
          token: token(lease, 'token', what),
          leftMs: integer(lease, 'leftMs', what),
        })),
      };
    case 'clearCheckpoint':
      return { type, leases: parts(body, 'leases', what).map((lease) => readKey(lease, what)) };
    case 'checkpointHolds':
      return {
        type,
        holds: parts(body, 'holds', what).map((hold) => ({
          domain: leasedDomain(hold, 'domain', what),
          since: token(hold, 'since', what),
          heldMs: integer(hold, 'heldMs', what),
        })),
      };
    case 'endHold':
      return { type, term: integer(body, 'term', what) };
    case 'raiseVersion':
      return { type, version: positive(body, 'version', what) };
    case 'advance':
      return { type, to: revision(body, 'to', what) };
    default:
      throw new CorruptBytes(what, 'has a kind that this version does not know');
  }
}

/** The replica's codec for entry payloads. */
export const entryCodec: EntryCodec = { encode: encodeCommand, decode: decodeCommand, encodeConfiguration };

/** Encodes a Command that holds an AcquireCommand. Asserts that numbers are in range and strings are well formed. */
function acquireBytes(command: Of<'acquire'>): Uint8Array {
  writer.clear();
  writer.integer(1, formatOf(command));
  const body = writer.begin(2);
  writer.text(1, command.domain);
  writer.text(2, command.requestId);
  writeWellFormed(writer, 3, command.holder, 'holder');
  writer.integer(4, uint32(command.ttlMs, 'ttlMs'));
  writeMetadata(writer, 5, command.metadata);
  writer.integer(6, uint64(command.seenRevision, 'seenRevision'));
  writer.integer(7, uint64(command.atUnixMs, 'atUnixMs'));
  writeWellFormed(writer, 8, command.owner, 'owner');
  writer.integer(9, uint32(command.waitMs, 'waitMs'));
  writer.integer(10, uint32(command.coolDownMs, 'coolDownMs'));
  writer.integer(11, uint32(command.slots, 'slots'));
  writeWellFormed(writer, 12, command.principal, 'principal');
  if (command.minHoldMs !== undefined) writer.integer(13, uint32(command.minHoldMs, 'minHoldMs'));
  writer.end(body);
  return writer.take();
}

/** Encodes a Command that holds a ReleaseCommand, with the same assertions. */
function releaseBytes(command: Of<'release'>): Uint8Array {
  writer.clear();
  writer.integer(1, formatOf(command));
  const body = writer.begin(4);
  writer.text(1, command.domain);
  writer.integer(2, uint64(command.token, 'token'));
  writeWellFormed(writer, 3, command.owner, 'owner');
  for (const requestId of command.detached) writer.text(4, requestId);
  writer.integer(5, uint64(command.atUnixMs, 'atUnixMs'));
  if (command.heldMs !== undefined) writer.integer(6, uint32(command.heldMs, 'heldMs'));
  writer.end(body);
  return writer.take();
}

function bodyOf(command: Exclude<Command, { readonly type: 'acquire' | 'release' }>): Fields {
  switch (command.type) {
    case 'withdraw':
      return {
        domain: command.domain,
        requestId: command.requestId,
        owner: wellFormed(command.owner, 'owner'),
        ...handoffFields(command),
      };
    case 'forceRelease':
      return {
        ...keyOf(command),
        ...(command.coolDown && { coolDown: true }),
        note: wellFormed(command.note, 'note'),
        by: wellFormed(command.by, 'by'),
        ...handoffFields(command),
      };
    case 'changeSemaphore':
      return { ...semaphoreChangeFields(command), by: wellFormed(command.by, 'by'), ...handoffFields(command) };
    case 'limits':
      return { change: limitsChangeFields(command.change), by: wellFormed(command.by, 'by') };
    case 'expire':
      return {
        term: uint64(command.term, 'term'),
        leases: command.leases.map(({ domain: ended, token: granted, version, detached, heldMs }) => ({
          domain: ended,
          token: uint64(granted, 'token'),
          version: uint64(version, 'version'),
          ...(heldMs !== undefined && { heldMs: uint32(heldMs, 'heldMs') }),
          detached,
        })),
        atUnixMs: uint64(command.atUnixMs, 'atUnixMs'),
      };
    case 'endWait':
      return {
        term: uint64(command.term, 'term'),
        waits: command.waits,
        atUnixMs: uint64(command.atUnixMs, 'atUnixMs'),
      };
    case 'endCoolDown':
      return {
        term: uint64(command.term, 'term'),
        domains: command.domains.map(({ domain: closed, since, detached }) => ({
          domain: closed,
          since: uint64(since, 'since'),
          detached,
        })),
        atUnixMs: uint64(command.atUnixMs, 'atUnixMs'),
      };
    case 'checkpoint':
      return {
        leases: command.leases.map((lease) => ({
          domain: lease.domain,
          token: uint64(lease.token, 'token'),
          leftMs: uint64(lease.leftMs, 'leftMs'),
        })),
      };
    case 'clearCheckpoint':
      return { leases: command.leases.map(keyOf) };
    case 'checkpointHolds':
      return {
        holds: command.holds.map((hold) => ({
          domain: hold.domain,
          since: uint64(hold.since, 'since'),
          heldMs: uint32(hold.heldMs, 'heldMs'),
        })),
      };
    case 'endHold':
      return { term: uint64(command.term, 'term') };
    case 'raiseVersion':
      return { version: uint32(command.version, 'version') };
    case 'advance':
      return { to: uint64(command.to, 'to') };
  }
  return unreachable(command);
}

function keyOf(lease: LeaseKey): Fields {
  return { domain: lease.domain, token: uint64(lease.token, 'token') };
}

function readKey(fields: Fields, what: string): LeaseKey {
  return { domain: leasedDomain(fields, 'domain', what), token: token(fields, 'token', what) };
}

/** Returns the fields shared by the client commands that can free a domain. */
function handoffFields(command: SkipList & Timestamped): Fields {
  return { detached: command.detached, atUnixMs: uint64(command.atUnixMs, 'atUnixMs') };
}

function readHandoffFields(fields: Fields, what: string): SkipList & Timestamped {
  return { detached: requestIds(fields, 'detached', what), atUnixMs: integer(fields, 'atUnixMs', what) };
}
