/** The commands that the dashboard shows for copying. */
import { expect, it } from 'vitest';
import { shellWord as shellWordInCli } from '../../../src/cli/output/shell-word.js';
import { historyCommand, shellWord } from '../../../src/server/dashboard/model/commands.js';

it('quotes as the CLI does', () => {
  const words = ['', ...Array.from({ length: 256 }, (_, unit) => `a${String.fromCharCode(unit)}`)];
  expect(words.map(shellWord)).toEqual(words.map(shellWordInCli));
});

it('keeps a domain from being read as a flag or a home folder', () => {
  expect(historyCommand('~a', undefined)).toBe("fencepost history '~a'");
  expect(historyCommand('-a', 60_000)).toBe('fencepost history --at 1970-01-01T00:01Z -- -a');
});
