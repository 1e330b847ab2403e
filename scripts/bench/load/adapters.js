/** Builds the conformance adapters, through which a workload drives one client of each language. */
import { join } from 'node:path';
import { root } from '../../build/prepare.js';
import { importTestModule } from '../builds.js';
import { orSkip } from '../systems/index.js';

/** @typedef {{ name: string, command: string[] }} Program */

/**
 * @param {readonly string[]} systems
 * @param {AsyncDisposable[]} built gets what must be removed afterwards
 * @returns {Promise<Program[]>}
 */
export async function buildPrograms(systems, built) {
  const keep = (/** @type {any} */ result) =>
    (built.push(result), result);
  const builders = {
    fencepost: async () => [
      process.execPath,
      join(root, 'test/suites/clients/conformance/typescript-adapter.mjs'),
      root,
    ],
    go: async () => [keep(await (await importTestModule('suites/clients/go/toolchain.ts')).buildAdapter()).path],
    python: async () => [
      keep(await (await importTestModule('suites/clients/python/environment.ts')).installedWheel()).python,
      join(root, 'clients/python/tests/conformance_adapter.py'),
    ],
    java: async () => (await importTestModule('suites/clients/java/toolchain.ts')).javaAdapter(),
  };
  const programs = [];
  for (const [name, build] of Object.entries(builders)) {
    const command = systems.includes(name) ? await orSkip(name, build) : undefined;
    if (command !== undefined) programs.push({ name, command });
  }
  return programs;
}
