/** The production codec of entries, for one run: members and judges that hold the very same bytes decode them once. */
import type { Command } from '../../src/lease/commands.js';
import type { EntryCodec } from '../../src/replica/ports.js';
import { entryCodec } from '../../src/wire/record/command.js';
import { deepFreeze } from '../scenario/harness/freeze.js';

/** Remembers only what was decoded: the command that a leader encoded is still held against what its bytes say. */
export function createEntryCodec(): EntryCodec {
  const commands = new Map<Uint8Array, Command>();
  return {
    ...entryCodec,
    decode: (bytes) => {
      let command = commands.get(bytes);
      if (command === undefined) commands.set(bytes, (command = deepFreeze(entryCodec.decode(bytes))));
      return command;
    },
  };
}
