/** The traces in the scenario files. A trace records behaviour, so `npm run fix` writes only a file's first traces. */
import { readFileSync } from 'node:fs';
import { runScenario } from '../scenario/harness/run.js';
import { SCENARIOS } from '../scenario/harness/scenarios.js';
import { parseScript } from '../scenario/harness/script.js';
import { type Draft, firstDifference } from './record.js';

const ADVICE = 'The protocol behaves differently. If that is intended, run npm run fix -- traces and read the diff.';

export function draftTraces(acceptsChanges: boolean): Draft[] {
  return SCENARIOS.map(({ file, world }) => {
    const recorded = readFileSync(file, 'utf8');
    // The receiver gets the sender's own object. It is frozen, so a core that modifies it fails.
    const { failures, rewritten: text } = runScenario(
      recorded,
      world((message) => message),
    );
    const isNew = parseScript(recorded).every(({ trace }) => trace.length === 0);
    if (failures.length > 0 || text === recorded || isNew || acceptsChanges)
      return { file, text, objections: failures };
    return { file, text, objections: [...firstDifference(recorded, text), ADVICE] };
  });
}
