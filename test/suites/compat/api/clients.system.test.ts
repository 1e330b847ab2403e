/** The other clients still declare what each release and the main branch declared. These checks need their toolchains. */
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { goMissing, run } from '../../clients/go/toolchain.js';
import { ROOT } from '../../../support/processes/package.js';
import { javaMissing } from '../../clients/java/toolchain.js';
import { output, PACKAGE, pythonMissing, pythonWith } from '../../clients/python/environment.js';
import { RELEASES } from '../releases.js';
import { breaksOf, newFacts, readFacts, TEST_LIMIT_MS, writeFacts } from './baselines.js';
import { lostFacts } from './facts.js';
import { READERS } from './surfaces/clients.js';
import { SURFACES } from './surfaces/index.js';

describe('the current build keeps', { timeout: TEST_LIMIT_MS }, () => {
  it.for([
    ['python', pythonMissing],
    ['go', goMissing],
    ['java', javaMissing],
  ] as const)('the declarations of the %s client', async ([name, missing], context) => {
    if (missing !== undefined) context.skip(missing);
    const current = await SURFACES[name].observe(ROOT);
    expect(await breaksOf(name, current)).toEqual([]);

    const file = `unreleased-${name}.txt`;
    const recorded = readFacts(file);
    const added = newFacts(name, current, RELEASES);
    expect(lostFacts(recorded, current), 'programs may use these declarations').toEqual([]);
    if (process.env['UPDATE_GOLDEN'] === '1') writeFacts(file, added);
    else expect(lostFacts(added, recorded), 'record intended additions with UPDATE_GOLDEN=1').toEqual([]);
  });
});

describe('the programs that read the declarations', { timeout: TEST_LIMIT_MS }, () => {
  it('pass ruff', async (context) => {
    if (pythonMissing !== undefined) context.skip(pythonMissing);
    const ruff = [await pythonWith(), '-m', 'ruff'];
    const args = ['--no-cache', '--config', 'pyproject.toml', join(ROOT, 'test/suites/compat')];
    expect(await output([...ruff, 'check', ...args], PACKAGE)).toContain('All checks passed');
    expect(await output([...ruff, 'format', '--check', ...args], PACKAGE)).toContain('already formatted');
  });

  it('pass go vet and gofmt', async (context) => {
    if (goMissing !== undefined) context.skip(goMissing);
    expect(await run(['go', 'vet', 'declarations.go'], READERS)).toBe('');
    expect(await run(['gofmt', '-l', '.'], READERS)).toBe('');
  });
});
