/** Builds the guard adapter of each language. */
import { join } from 'node:path';
import { buildGuardAdapter, goMissing } from '../../suites/clients/go/toolchain.js';
import { javaGuardAdapter, javaMissing } from '../../suites/clients/java/toolchain.js';
import { installedWheel, PACKAGE, pythonMissing } from '../../suites/clients/python/environment.js';

export interface Program {
  /** Why the language cannot be tested on this machine. */
  readonly missing?: string | undefined;
  readonly build: () => Promise<{ readonly command: readonly string[] } & Partial<AsyncDisposable>>;
}

export const PROGRAMS: Readonly<Record<'typescript' | 'python' | 'go' | 'java', Program>> = {
  typescript: {
    build: () => Promise.resolve({ command: [process.execPath, join(import.meta.dirname, 'typescript-adapter.mjs')] }),
  },
  python: {
    missing: pythonMissing,
    async build() {
      const installed = await installedWheel();
      return { ...installed, command: [installed.python, join(PACKAGE, 'tests/guard_adapter.py')] };
    },
  },
  go: {
    missing: goMissing,
    async build() {
      const program = await buildGuardAdapter();
      return { ...program, command: [program.path] };
    },
  },
  java: { missing: javaMissing, build: async () => ({ command: await javaGuardAdapter() }) },
};
