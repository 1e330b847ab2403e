/** The commands that the dashboard shows for copying. */
import { expect, it } from 'vitest';
import { historyCommand } from '../../../src/server/dashboard/model/commands.js';

it('keeps a domain from being read as a flag or a home folder', () => {
  expect(historyCommand('~a', undefined)).toBe("fencepost history '~a'");
  expect(historyCommand('-a', 60_000)).toBe('fencepost history --at 1970-01-01T00:01Z -- -a');
});
