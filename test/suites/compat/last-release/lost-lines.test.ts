import { expect, it } from 'vitest';
import { hasLostLines, namesOf } from './lost-lines.js';

const RELEASED = "import {\n  run,\n} from './kit.js';\n// Why.\nrun(1);\ncheck(1);\n";

it.each([
  ['an added line', 'run(1);', 'run(1);\nrun(2);', false],
  ['a moved helper', './kit.js', '../support/kit.js', false],
  ['a reworded comment', 'Why.', 'Because.', false],
  ['a removed line', 'check(1);', '', true],
  ['a changed line', 'check(1)', 'check(2)', true],
  ['a line that became a comment', 'check(1)', '// check(1)', true],
  ['swapped lines', 'run(1);\ncheck(1);', 'check(1);\nrun(1);', true],
])('judges %s', (_, text, replacement, lost) => {
  expect(hasLostLines(RELEASED, RELEASED.replace(text, replacement))).toBe(lost);
});

it.each([
  ['a/run.io.test.ts', ['a/run.io.test.ts', 'a/run.full.io.test.ts']],
  ['a/run.full.io.test.ts', ['a/run.full.io.test.ts', 'a/run.io.test.ts']],
  ['a/kit.ts', ['a/kit.ts']],
])('follows %s between the gate and the full run', (path, names) => {
  expect(namesOf(path)).toEqual(names);
});
