/**
 * Runs the golden scenarios (test/suites/scenario/README.md). The `expect` lines must hold on their own. The recorded trace
 * shows in a diff how a change affects the protocol.
 * `UPDATE_GOLDEN=1` records the traces again. `SCENARIO_EXPECT_ONLY=1` skips their comparison.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Message } from '../../../src/raft/types.js';
import { decodeMessage, encodeMessage } from '../../../src/wire/peer/message.js';
import { runScenario, WORLDS } from './harness/run.js';

const FOLDER = import.meta.dirname;

/** Delivers the same object. The object is frozen, so a core that modifies it fails. */
const direct = (message: Message): Message => message;

/** Encodes and decodes every message in the wire format. */
const encoded = (message: Message): Message => decodeMessage(encodeMessage(message));

const folders = Object.keys(WORLDS).map((name) => join(FOLDER, name));
const files = folders.flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)));

function run(file: string, carry: (message: Message) => Message): ReturnType<typeof runScenario> {
  const world = WORLDS[file.split('/').at(-2) ?? ''];
  if (world === undefined) throw new Error(`${file} belongs to no world`);
  return runScenario(readFileSync(file, 'utf8'), world(carry));
}

describe.each(files.map((file) => [file.slice(FOLDER.length + 1), file] as const))('%s', (_name, file) => {
  const { failures, rewritten } = run(file, direct);

  it('satisfies its claims and the invariants', () => {
    expect(failures).toEqual([]);
  });

  it('satisfies them when messages pass through the wire format', () => {
    expect(run(file, encoded).failures).toEqual([]);
  });

  if (process.env['SCENARIO_EXPECT_ONLY'] === '1') return;
  it('matches its recorded trace', () => {
    if (process.env['UPDATE_GOLDEN'] === '1' && failures.length === 0) writeFileSync(file, rewritten);
    expect(rewritten).toBe(readFileSync(file, 'utf8'));
  });
});
