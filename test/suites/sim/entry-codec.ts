import type { Command } from '../../../src/core/lease/commands.js';
import type { EntryCodec } from '../../../src/core/replica/ports.js';
import { entryCodec } from '../../../src/wire/record/command.js';
import { deepFreeze } from '../scenario/harness/freeze.js';

/**
 * Creates a caching wrapper of the production entry codec for one run. Members and checkers that share a byte array
 * decode it only once. Encoding does not fill the cache, so a leader's command is still compared with its own bytes.
 */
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
