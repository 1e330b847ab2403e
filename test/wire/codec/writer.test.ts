/** The field writer must produce the same bytes as protobufjs. */
// @module-tag extended
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/core/lease/commands.js';
import { FieldWriter } from '../../../src/wire/codec/writer.js';
import { encodeMessage } from '../../../src/wire/peer/message.js';
import { encodeCommand } from '../../../src/wire/record/command.js';
import { encodeStateRecord } from '../../../src/wire/record/state.js';
import * as any from '../arbitraries.js';
import { fieldsIn, made, messageType } from '../reference.js';
import { sized } from '../../support/gate.js';

/** Decodes `bytes` and encodes them again with protobufjs, with default values for absent fields. */
function again(name: string, bytes: Uint8Array): number[] {
  return [...made(name, fieldsIn(name, bytes))];
}

describe('the field writer', () => {
  it('matches protobufjs for commands', async () => {
    await fc.assert(
      fc.property(any.command, (command) => {
        const bytes = encodeCommand(command);
        expect([...bytes]).toEqual(again('Command', bytes));
      }),
      { numRuns: sized(400, 2_000) },
    );
  });

  it('matches protobufjs for Raft messages', async () => {
    await fc.assert(
      fc.property(any.message, (message) => {
        const bytes = encodeMessage(message);
        expect([...bytes]).toEqual(again('CoreMessage', bytes));
      }),
      { numRuns: sized(400, 2_000) },
    );
  });

  it('matches protobufjs for state records', async () => {
    const names = {
      domain: 'DomainRecord',
      waiter: 'WaiterRecord',
      coolDown: 'CoolDownRecord',
      semaphore: 'SemaphoreRecord',
      schedule: 'ScheduleRecord',
      finished: 'FinishedRecord',
    } as const;
    await fc.assert(
      fc.property(any.stateRecord, (record) => {
        const { value } = encodeStateRecord(record);
        expect([...value]).toEqual(again(names[record.type], value));
      }),
      { numRuns: sized(400, 2_000) },
    );
  });

  it('matches protobufjs for strings, metadata and nested messages of any length', () => {
    const lengths = [0, 1, 126, 127, 128, 129, 16_250, 16_383, 16_384, 70_000];
    const command: Command = {
      type: 'acquire',
      domain: 'd',
      requestId: '0b0f7a3c-5f0e-4f6b-8a53-0d6d8d1a2b3c',
      holder: 'h',
      ttlMs: 2 ** 32 - 1,
      metadata: [],
      seenRevision: Number.MAX_SAFE_INTEGER,
      atUnixMs: 2 ** 31,
      owner: '',
      waitMs: 0,
      coolDownMs: 0,
      slots: 1,
      principal: 'p',
    } as unknown as Command;
    for (const length of lengths) {
      for (const character of ['x', 'é', '€', '😀']) {
        const text = character.repeat(length);
        const bytes = encodeCommand({ ...command, owner: text, metadata: [[text, text]] } as Command);
        expect(Buffer.compare(bytes, Buffer.from(again('Command', bytes)))).toBe(0);
        expect(messageType('Command').decode(bytes).toJSON()).toMatchObject({ acquire: { owner: text } });
      }
    }
  });

  it('matches protobufjs for integers up to 2^53 - 1', async () => {
    await fc.assert(
      fc.property(any.count, (value) => {
        const writer = new FieldWriter();
        writer.uint64(2, value, 'token');
        const bytes = writer.take();
        expect([...bytes]).toEqual([...messageType('ReleaseCommand').encode({ token: value }).finish()]);
      }),
      { numRuns: sized(400, 2_000), examples: [[2 ** 31 - 1], [2 ** 31], [2 ** 32], [2 ** 35 - 1], [2 ** 53 - 1]] },
    );
  });

  it('leaks no bytes of a failed message into the next one', () => {
    const release = {
      type: 'release',
      domain: 'd',
      token: 5,
      owner: '',
      skippedWaiters: [],
      atUnixMs: 1,
    } as unknown as Command;
    const bytes = encodeCommand(release);
    expect(() => encodeCommand({ ...release, atUnixMs: -1 } as Command)).toThrow(/atUnixMs is -1/);
    expect(encodeCommand(release)).toEqual(bytes);
  });
});
