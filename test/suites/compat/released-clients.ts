/** Builds the conformance adapters of a release, which run that release's clients for Python, Go and Java. */
import { join } from 'node:path';
import type { Subject } from '../clients/conformance/stage.js';
import { goMissing, run } from '../clients/go/toolchain.js';
import { javaAdapter, javaMissing } from '../clients/java/toolchain.js';
import { pythonMissing, pythonWith } from '../clients/python/environment.js';
import type { Build } from './build.js';

export interface ReleasedClient {
  readonly language: string;
  /** Why the client cannot run on this machine, or undefined if it can. */
  readonly missing: string | undefined;
  /** Writes any program into the temporary folder `scratch`. */
  readonly build: (release: Build, scratch: string) => Promise<Subject>;
}

export const PYTHON: ReleasedClient = {
  language: 'Python',
  missing: pythonMissing,
  async build({ root }) {
    const folder = join(root, 'clients/python');
    const python = ['env', `PYTHONPATH=${join(folder, 'src')}`, await pythonWith(), '-B'];
    return { command: [...python, join(folder, 'tests/conformance_adapter.py')], port: 'clientAddress' };
  },
};

export const GO: ReleasedClient = {
  language: 'Go',
  missing: goMissing,
  async build({ root }, scratch) {
    const program = join(scratch, 'go-adapter');
    // The other tests have already compiled the standard library with the race detector.
    await run(['go', 'build', '-race', '-o', program, './internal/conformance'], join(root, 'clients/go'));
    return { command: [program], port: 'apiAddress' };
  },
};

export const JAVA: ReleasedClient = {
  language: 'Java',
  missing: javaMissing,
  build: async ({ root }) => ({ command: await javaAdapter(root), port: 'clientAddress' }),
};
