import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';

const directories: string[] = [];
afterEach(() => {
  for (const directory of directories.splice(0)) rmSync(directory, { recursive: true });
});

/** Runs these test files with the real runner and the real reporter. */
function run(
  files: Readonly<Record<string, string>>,
  environment: Readonly<Record<string, string>> = {},
  flags: readonly string[] = [],
) {
  const directory = mkdtempSync(join(tmpdir(), 'fencepost-tally-'));
  directories.push(directory);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const record = join(directory, 'durations.tsv');
  const { status, stdout } = spawnSync(
    process.execPath,
    [
      ...[resolve('node_modules/vitest/vitest.mjs'), 'run', '--root', directory, '--globals', '--pool', 'forks'],
      ...['--reporter', resolve('test/support/tally.ts'), ...flags],
    ],
    {
      env: { ...process.env, FENCEPOST_FORBID_SKIPS: '0', FENCEPOST_DURATIONS: record, ...environment },
      encoding: 'utf8',
      timeout: 60_000,
    },
  );
  const lines = stdout.trimEnd().split('\n');
  return { status, last: lines.at(-1), lines, record };
}

const PASSES = "test('passes', () => {});";
const FAILS = "test('fails', () => expect(1).toBe(2));";

describe('the summary line', { timeout: 120_000 }, () => {
  it('counts passed tests, and follows the files with the slowest first', () => {
    const waits = "test('waits', () => new Promise((done) => setTimeout(done, 300)));";
    const { status, last, lines, record } = run({ 'a.test.js': PASSES, 'b.test.js': waits, 'c.test.js': PASSES });
    expect({ status, last }).toEqual({ status: 0, last: '3 passed, 0 failed, 0 skipped' });
    const seconds = lines.flatMap((line) => /^slowest: +([\d.]+) s [abc]\.test\.js$/.exec(line)?.[1] ?? []).map(Number);
    expect(seconds).toHaveLength(3);
    expect(readFileSync(record, 'utf8')).toMatch(/^([\d.]+\t\?\t[abc]\.test\.js\n){3}$/);
    expect(seconds).toEqual([...seconds].sort((left, right) => right - left));
  });

  it('counts failures', () => {
    expect(run({ 'a.test.js': `${PASSES} ${FAILS}` })).toMatchObject({
      status: 1,
      last: '1 passed, 1 failed, 0 skipped',
    });
  });

  it('follows the skipped tests and their reasons, and the run passes if skips are allowed', () => {
    const { status, last, lines } = run({
      'a.test.js': `${PASSES} test('late', (context) => context.skip('no disk')); test.skip('never', () => {});`,
    });
    expect({ status, last }).toEqual({ status: 0, last: '1 passed, 0 failed, 2 skipped' });
    expect(lines).toContain('skipped: a.test.js > late (no disk)');
    expect(lines).toContain('skipped: a.test.js > never (no reason given)');
  });

  it('counts a failure if a test is skipped while skips are forbidden', () => {
    const { status, last, lines } = run(
      { 'a.test.js': "test.skip('never', () => {});" },
      { FENCEPOST_FORBID_SKIPS: '1' },
    );
    expect({ status, last }).toEqual({ status: 1, last: '0 passed, 1 failed, 1 skipped' });
    expect(lines).toContain(
      'Nothing may be skipped here (FENCEPOST_FORBID_SKIPS=1): provide what the tests above need.',
    );
  });

  it.each([
    [['--tags-filter=!full'], '2 passed, 0 failed, 0 skipped'],
    [['--tags-filter=full || extended'], '1 passed, 1 failed, 1 skipped'],
    [[], '2 passed, 1 failed, 1 skipped'],
  ])('counts a skipped test unless the filter %j leaves it out', (flags, expected) => {
    const files = {
      'vitest.config.js': "export default { test: { tags: [{ name: 'full' }, { name: 'extended' }] } };",
      'a.test.js': `${PASSES}
        describe('repeated', { tags: ['extended'] }, () => { ${PASSES} });
        describe.skip('long', { tags: ['full'] }, () => { ${PASSES} });`,
    };
    expect(run(files, { FENCEPOST_FORBID_SKIPS: '1' }, flags).last).toBe(expected);
  });

  it('counts a worker that was killed', () => {
    const { status, last } = run({
      'a.test.js': PASSES,
      'b.test.js': "test('dies', () => process.kill(process.pid, 'SIGKILL'));",
    });
    expect(status).toBe(1);
    expect(last).toMatch(/^1 passed, [1-9] failed, 0 skipped$/);
  });

  it('counts a rejection that comes after the last test, beside a test that fails', () => {
    const { status, last } = run({
      'a.test.js': `${PASSES} ${FAILS} afterAll(() => { Promise.reject(new Error('late')); });`,
    });
    expect({ status, last }).toEqual({ status: 1, last: '1 passed, 2 failed, 0 skipped' });
  });

  it('counts a file that cannot be imported beside a test that fails', () => {
    expect(run({ 'a.test.js': `${PASSES} ${FAILS}`, 'b.test.js': "import './none.js';" })).toMatchObject({
      status: 1,
      last: '1 passed, 2 failed, 0 skipped',
    });
  });

  it('counts a run that fails before any test, such as in a global setup', () => {
    const config = "export default { test: { globalSetup: ['./setup.js'] } };";
    const setup = "export default () => { throw new Error('no'); };";
    expect(run({ 'vitest.config.js': config, 'setup.js': setup, 'a.test.js': PASSES })).toMatchObject({
      status: 1,
      last: '0 passed, 1 failed, 0 skipped',
    });
  });
});
