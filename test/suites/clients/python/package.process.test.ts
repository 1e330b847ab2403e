/** Tests the built wheel of `clients/python` against real servers, and checks its source. */
import { readFile } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { runOf } from '../../../support/gate.js';
import { installedWheel, output, PACKAGE, pythonMissing, pythonWith } from './environment.js';
import { MAIN_SUITE, PASSED, pytest, TIMEOUT_MS } from './pytest.js';
import { serversMissing } from './servers.js';

for (const marks of ['not full', 'full'])
  it(
    `the installed wheel passes its tests that are ${marks}`,
    { timeout: TIMEOUT_MS, ...runOf({ full: marks === 'full' }) },
    async (context) => {
      const missing = pythonMissing ?? serversMissing;
      if (missing !== undefined) context.skip(missing);
      await using installed = await installedWheel();
      const marker = 'import fencepost, importlib.resources as r; print(r.files(fencepost) / "py.typed", end="")';
      const typed = await output([installed.python, '-c', marker], PACKAGE);
      expect(typed).toContain('/venv/lib/');
      expect(await readFile(typed, 'utf8')).toBe('');
      expect(await pytest(installed.python, [...MAIN_SUITE, '-m', marks])).toMatch(PASSED);
    },
  );

describe('the source', () => {
  const BENCH = '../../scripts/bench/load';
  const DRILL = '../../test/cli/drill/mistakes';
  const ORMS = '../../test/guard/orms';
  const EXAMPLES = ['../../examples/python', '../../examples/fastapi'];
  const ALL = ['--no-cache', '--config', 'pyproject.toml', '.', ...EXAMPLES, BENCH, DRILL, ORMS];

  it.for([
    { tool: 'ruff check', args: ALL, says: 'All checks passed' },
    { tool: 'ruff format --check', args: ALL, says: 'already formatted' },
    { tool: 'mypy --strict', args: ['--cache-dir=/dev/null', 'src', BENCH, ORMS], says: 'no issues found' },
  ])('passes $tool', async ({ tool, args, says }, context) => {
    if (pythonMissing !== undefined) context.skip(pythonMissing);
    expect(await output([await pythonWith(), '-m', ...tool.split(' '), ...args], PACKAGE)).toContain(says);
  });
});
