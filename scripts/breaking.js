/**
 * `npm run check -- breaking`: the public proto files must stay compatible with every release. `proto/baseline` holds the
 * descriptor image of each; `proto-v1.binpb` is that of the first release. Where the tag `proto-v1` exists, it is
 * compared too, so that rewriting the image cannot hide a break.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './prepare.js';

const TAG = 'proto-v1';
const IMAGES = readdirSync(join(root, 'proto/baseline'))
  .filter((name) => name.endsWith('.binpb'))
  .map((name) => `proto/baseline/${name}`);

/**
 * Whether the proto files are compatible with an earlier version.
 * @param {string} against the value for `buf breaking --against`
 * @returns {boolean}
 */
function isCompatible(against) {
  const buf = join(root, 'node_modules/.bin/buf');
  const { status } = spawnSync(buf, ['breaking', '--against', against], { cwd: root, stdio: 'inherit' });
  if (status !== 0) console.error(`a client built from ${against} would break: see above`);
  return status === 0;
}

const tag = spawnSync('git', ['rev-parse', '--quiet', '--verify', `refs/tags/${TAG}`], { cwd: root });
const versions = tag.status === 0 ? [...IMAGES, `.git#tag=${TAG}`] : IMAGES;
process.exit(versions.filter((version) => !isCompatible(version)).length === 0 ? 0 : 1);
