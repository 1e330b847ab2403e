/** Records the exported types, so that a review shows their changes. The last release's record must still hold. */
import { readFileSync } from 'node:fs';
import { ROOT } from '../../../support/processes/package.js';
import { type Draft, removals } from '../../records/record.js';
import { lastReleasedText } from '../history.js';
import { omissions } from './types/completeness.js';
import { declarationBreaks, freezeDeclarations, loadDeclarations } from './types/program.js';

const FILE = 'test/suites/compat/api/baselines/unreleased.txt';

export async function draftTypes(): Promise<Draft> {
  const built = loadDeclarations(ROOT);
  const recorded = readFileSync(FILE, 'utf8');
  const text = freezeDeclarations(ROOT, built);
  const incomplete = built.entries.flatMap(({ specifier, file }) =>
    omissions(built.program, file).map((problem) => `${specifier} ${problem}`),
  );
  // Equal texts need no comparison, which costs two more runs of the compiler.
  if (text === recorded) return { file: FILE, text, objections: incomplete };

  const losses = declarationBreaks(ROOT, recorded);
  // The record includes the release's types. Without git history, it stands in for them.
  const released = await lastReleasedText(FILE);
  const breaks = losses.length === 0 || released === undefined ? losses : declarationBreaks(ROOT, released);
  const objections = [...incomplete, ...removals(breaks)];
  // An addition is whatever a return to the record would break. A moved file or a renamed private type is none.
  const additions = objections.length > 0 ? [] : declarationBreaks(ROOT, text, recorded);
  const described = (differences: string[], verdict: string): string[] =>
    differences.map((difference) => difference.replace(/: .*/s, `: ${verdict}`));
  const changes = new Set([...described(additions, 'is new or wider'), ...described(losses, 'is taken back')]);
  return { file: FILE, text, objections, changes: [...changes] };
}
