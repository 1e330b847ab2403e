/** The main branch counts as released, so its declarations have a baseline too. Unlike a release's, it may grow. */
import { readFileSync } from 'node:fs';
import { ROOT } from '../../../support/processes/package.js';
import { type Draft, removals } from '../../records/record.js';
import { omissions } from './types/completeness.js';
import { declarationBreaks, freezeDeclarations, loadDeclarations } from './types/program.js';

const FILE = 'test/suites/compat/api/baselines/unreleased.txt';

export function draftTypes(): Draft {
  const built = loadDeclarations(ROOT);
  const recorded = readFileSync(FILE, 'utf8');
  const text = freezeDeclarations(ROOT, built);
  const incomplete = built.entries.flatMap(({ specifier, file }) =>
    omissions(built.program, file).map((problem) => `${specifier} ${problem}`),
  );
  // Equal texts need no comparison, which costs two more runs of the compiler.
  if (text === recorded) return { file: FILE, text, objections: incomplete };

  const objections = [...incomplete, ...removals(declarationBreaks(ROOT, recorded))];
  // An addition is whatever a return to the record would break. A moved file or a renamed private type is none.
  const additions = objections.length > 0 ? [] : declarationBreaks(ROOT, text, recorded);
  const changes = new Set(additions.map((addition) => addition.replace(/: .*/s, ': is new or wider')));
  return { file: FILE, text, objections, changes: [...changes] };
}
