import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fencepost, ROOT } from '../../support/processes/package.js';

/** A built Fencepost package. Everything is resolved through its package.json, so its file layout does not matter. */
export class Build {
  readonly root: string;
  readonly #require: NodeJS.Require;

  constructor(root: string) {
    this.root = root;
    this.#require = createRequire(join(root, 'package.json'));
  }

  /** The file behind an export, such as `fencepost/proto/fencepost/v1/lease.proto`. */
  resolve(specifier: string): string {
    return this.#require.resolve(specifier);
  }

  /** Loads an export. Unlike `import()`, `require` bypasses the test runner, so the build runs unmodified. */
  load(specifier: string): unknown {
    return this.#require(specifier);
  }

  /** Runs the `fencepost` command in the folder `cwd`. */
  async command(args: readonly string[], cwd: string): Promise<void> {
    await fencepost(args, { root: this.root, cwd }).success();
  }
}

/** The working tree, as it was last built. */
export const CURRENT = new Build(ROOT);
