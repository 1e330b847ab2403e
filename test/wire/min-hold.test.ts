/** A minimum hold survives every encoding, and marks stored data with the cluster version that it needs. */
// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Command } from '../../src/core/lease/commands.js';
import type { StateRecord } from '../../src/core/lease/types.js';
import { decodeCommand, encodeCommand } from '../../src/wire/record/command.js';
import { decodeStateRecord, encodeStateRecord } from '../../src/wire/record/state.js';
import * as any from './arbitraries.js';

/** Field 1, the format, with the value 3. */
const FORMAT_3 = [0x08, 3];

function withHold(command: Command, ms: number): Command | undefined {
  if (command.type === 'acquire') return { ...command, minHoldMs: ms + 1 };
  if (command.type === 'release') return { ...command, heldMs: ms };
  if (command.type !== 'expire' || command.leases.length === 0) return undefined;
  return { ...command, leases: command.leases.map((lease) => ({ ...lease, heldMs: ms })) };
}

it('in commands', async () => {
  await fc.assert(
    fc.property(any.command, fc.constantFrom(0, 60_000), (plain, ms) => {
      const command = withHold(plain, ms);
      fc.pre(command !== undefined);
      const bytes = encodeCommand(command);
      expect([decodeCommand(bytes), [...bytes.subarray(0, 2)]]).toEqual([command, FORMAT_3]);
    }),
  );
});

it('in the records of leases and waiters', async () => {
  await fc.assert(
    fc.property(any.stateRecord, (plain) => {
      fc.pre(plain.type === 'domain' || plain.type === 'waiter');
      const record: StateRecord =
        plain.type === 'domain'
          ? { ...plain, lease: { ...plain.lease, minHoldMs: 7 } }
          : { ...plain, waiter: { ...plain.waiter, minHoldMs: 7 } };
      const { key, value } = encodeStateRecord(record);
      expect([decodeStateRecord(key, value), [...value.subarray(0, 2)]]).toEqual([record, FORMAT_3]);
    }),
  );
});
