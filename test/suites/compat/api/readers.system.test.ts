/** Lints the programs that read the declarations of the Python and Go clients. */
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { goMissing, run } from '../../clients/go/toolchain.js';
import { ROOT } from '../../../support/processes/package.js';
import { output, PACKAGE, pythonMissing, pythonWith } from '../../clients/python/environment.js';
import { TEST_LIMIT_MS } from './baselines.js';
import { READERS } from './surfaces/clients.js';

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
