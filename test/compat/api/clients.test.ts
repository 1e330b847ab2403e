/** The Python and Go clients still declare what each release declared. These checks need both toolchains. */
import { describe, expect, it } from 'vitest';
import { goMissing, run } from '../../process/go/toolchain.js';
import { output, PACKAGE, pythonMissing, pythonWith } from '../../process/python/environment.js';
import { breaksOf, TEST_LIMIT_MS } from './baselines.js';
import { READERS } from './surfaces/clients.js';

describe('the current build keeps', { timeout: TEST_LIMIT_MS }, () => {
  it.for([
    ['python', pythonMissing],
    ['go', goMissing],
  ] as const)('the declarations of the %s client', async ([surface, missing], context) => {
    if (missing !== undefined) context.skip(missing);
    expect(await breaksOf(surface)).toEqual([]);
  });
});

describe('the programs that read the declarations', { timeout: TEST_LIMIT_MS }, () => {
  it('pass ruff', async (context) => {
    if (pythonMissing !== undefined) context.skip(pythonMissing);
    const ruff = [await pythonWith(), '-m', 'ruff'];
    const args = ['--no-cache', '--config', 'pyproject.toml', READERS];
    expect(await output([...ruff, 'check', ...args], PACKAGE)).toContain('All checks passed');
    expect(await output([...ruff, 'format', '--check', ...args], PACKAGE)).toContain('already formatted');
  });

  it('pass go vet and gofmt', async (context) => {
    if (goMissing !== undefined) context.skip(goMissing);
    expect(await run(['go', 'vet', 'declarations.go'], READERS)).toBe('');
    expect(await run(['gofmt', '-l', '.'], READERS)).toBe('');
  });
});
