/** Settings, JSON routes and the rest of the command line. These checks need only Node, but start many processes. */
import { describe, expect, it } from 'vitest';
import { breaksOf, TEST_LIMIT_MS } from './baselines.js';

describe('the current build keeps', { timeout: TEST_LIMIT_MS }, () => {
  it.each([
    ['every setting, in a file, in the environment and as a flag', 'settings'],
    ['the exit codes and JSON fields of commands that fail', 'failures'],
    ['member changes, dev and the exit codes of a node', 'lifecycle'],
    ['the flags that each command declares', 'flags'],
    ['config check, and settings with units', 'config'],
    ['bearer tokens, locks, elections, semaphores and backups', 'operations'],
    ['the tasks of init', 'tasks'],
    ['the JSON routes', 'json'],
  ] as const)('%s', async (_name, surface) => {
    expect(await breaksOf(surface)).toEqual([]);
  });
});
