/** The tools that `npm run release` needs beside Node and git. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { pythonMissing } from '../process/python/environment.js';

export const HELM = join(process.env['FENCEPOST_KUBERNETES_BIN'] ?? '', 'helm');

/** Why a release cannot be built, or undefined if it can. */
export const releaseMissing: string | undefined =
  spawnSync(HELM, ['version']).status === 0 ? pythonMissing : 'needs helm on the path or in FENCEPOST_KUBERNETES_BIN';
