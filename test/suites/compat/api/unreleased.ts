/** The main branch counts as released, so its declarations have a baseline too. Unlike a release's, it may grow. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../support/processes/package.js';
import { BASELINES } from './baselines.js';
import { omissions } from './types/completeness.js';
import { declarationBreaks, freezeDeclarations, loadDeclarations } from './types/program.js';

const FILE = join(BASELINES, 'unreleased.txt');

/** `npm run check:api`, or with `--write`, `npm run fix:api`. Resolves to the exit code. */
export function main(args: readonly string[], say: (line: string) => void): Promise<number> {
  const problems = check(args.includes('--write'));
  for (const problem of problems) say(problem);
  return Promise.resolve(problems.length === 0 ? 0 : 1);
}

function check(write: boolean): string[] {
  const built = loadDeclarations(ROOT);
  const recorded = readFileSync(FILE, 'utf8');
  const problems = [
    ...declarationBreaks(ROOT, recorded),
    ...built.entries.flatMap(({ specifier, file }) =>
      omissions(built.program, file).map((text) => `${specifier} ${text}`),
    ),
  ];
  if (problems.length > 0) return problems;

  const current = freezeDeclarations(ROOT, built);
  if (write) writeFileSync(FILE, current);
  // An addition is whatever a return to the record would break. A moved file or a renamed private type is none.
  const additions = declarationBreaks(ROOT, current, write ? current : recorded);
  if (additions.length === 0) return [];
  const places = new Set(additions.map((text) => text.replace(/: .*/s, ': is new or wider')));
  return [...places, 'If these additions are intended, run npm run fix:api and commit the result.'];
}
