/** Encodes and decodes state machine commands as log entry payloads (Command in `record.proto`). */
import { MAX_SLOTS } from '../../base/domain.js';
import type * as stored from '../../base/generated/internal.js';
import { MIN_SLOTS } from '../../base/semaphores.js';
import type { Command } from '../../core/lease/commands.js';
import type { EntryCodec } from '../../core/replica/ports.js';
import { CorruptBytes } from '../codec/corrupt.js';
import { decodeInternal, pooledEncoder } from '../codec/message.js';
import * as proto from '../generated/internal.js';
import { encodeConfiguration } from './cluster.js';

type StoredCommand = stored.Command['command'];

const encode = pooledEncoder();

/** Encodes a command. Asserts that its numbers are in range and its strings are well formed. */
export function encodeCommand(given: Command): Uint8Array {
  const command = toStored(given);
  return encode(proto.Command, { format: formatOf(command), command });
}

/** Decodes a command. Throws {@link CorruptBytes}. */
export function decodeCommand(bytes: Uint8Array): Command {
  const { format, command } = decodeInternal(proto.Command, bytes, 'command');
  if (format !== formatOf(command))
    throw new CorruptBytes(`command ${command.type}`, `has format ${format} instead of ${formatOf(command)}`);
  if (command.type === 'changeSemaphore') return readSemaphoreChange(command);
  if (command.type === 'forceRelease' && command.coolDown === false) return { ...command, coolDown: undefined };
  return command.type === 'limits' ? readLimitsChange(command) : command;
}

/** The replica's codec for entry payloads. */
export const entryCodec: EntryCodec = { encode: encodeCommand, decode: decodeCommand, encodeConfiguration };

/** Returns the cluster version that a member must support to apply the command. */
function formatOf(command: StoredCommand): number {
  return command.type === 'raiseVersion' ? command.version : proto.formatOfCommand({ command });
}

function toStored(command: Command): StoredCommand {
  if (command.type === 'changeSemaphore') return { ...command, grow: command.action === 'grow' };
  // A field that is present raises the format, even if it is false.
  if (command.type === 'forceRelease' && command.coolDown === false) return { ...command, coolDown: undefined };
  if (command.type !== 'limits') return command;
  const { queue, leasesPerPrincipal, waitersPerPrincipal, prefixes } = command.change;
  // The prefixes are nested, so that an empty list differs from no change.
  return { ...command, change: { queue, leasesPerPrincipal, waitersPerPrincipal, prefixes: prefixes && { prefixes } } };
}

function readSemaphoreChange({ grow, ...command }: stored.ChangeSemaphoreCommand): Command {
  if (command.slots === 0 && !grow) return { ...command, action: 'delete' };
  if (command.slots < MIN_SLOTS || command.slots > MAX_SLOTS)
    throw new CorruptBytes(`command ${command.type}`, `slots is not from ${MIN_SLOTS} to ${MAX_SLOTS}`);
  return { ...command, action: grow ? 'grow' : 'shrink' };
}

function readLimitsChange(command: stored.LimitsCommand): Command {
  const limits = Object.entries({ ...command.change, prefixes: command.change.prefixes?.prefixes });
  return { ...command, change: Object.fromEntries(limits.filter(([, value]) => value !== undefined)) };
}
