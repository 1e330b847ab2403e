/**
 * Runs the scenarios (test/suites/scenario/README.md) with every message in the wire format. `npm run check` runs them
 * without that format, and compares their traces.
 */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { decodeMessage, encodeMessage } from '../../../src/wire/peer/message.js';
import { runScenario } from './harness/run.js';
import { SCENARIOS } from './harness/scenarios.js';

for (const { file, world } of SCENARIOS)
  it(`${file} satisfies its claims and the invariants`, () => {
    const encoding = world((message) => decodeMessage(encodeMessage(message)));
    expect(runScenario(readFileSync(file, 'utf8'), encoding).failures).toEqual([]);
  });
