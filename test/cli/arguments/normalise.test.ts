import { expect, it } from 'vitest';
import { withDashes } from '../../../src/cli/arguments/normalise.js';

const OPTIONS = [
  { flag: 'holder', value: 'NAME', about: '' },
  { flag: 'encode', about: '' },
];

it.each([
  ['run x ls --holder --help', 'run x -- ls --holder --help'],
  ['run --holder me x ls', 'run --holder me x -- ls'],
  ['run x --holder=me ls', 'run x --holder=me -- ls'],
  ['run --encode x ls -l', 'run --encode x -- ls -l'],
  ['run x --holder me', 'run x --holder me'],
  ['run x --holdr me ls', 'run x --holdr me ls'],
  ['run my job -- ls', 'run my job -- ls'],
])('reads "%s" as "%s"', (typed, meant) => {
  expect(withDashes(typed.split(' '), OPTIONS).join(' ')).toBe(meant);
});
