/**
 * `npm run image [-- --base-image IMAGE] [--tag NAME]`: installs, builds, and builds the image of `cluster/Dockerfile`.
 * On Linux, the default base image is assembled from the local Node.js and needs no registry. On other systems, it is
 * the one that the Dockerfile names. The default tags are `fencepost` and `fencepost:VERSION`.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { writeBaseContext } from './base.js';
import { version } from '../build/package-version.js';
import { build, checkNode, install, root } from '../build/prepare.js';
import { copyProgram } from '../release/program.js';

const LOCAL_BASE = 'fencepost-base';

checkNode();
const { tag, 'base-image': chosenBase } = options();
if (spawnSync('docker', ['version']).status !== 0) {
  console.error('`docker version` failed. Install or start Docker, and check that this user may use it.');
  process.exit(1);
}
install();
build();

// The image's user must be able to enter the directories that are created here.
process.umask(0o022);
const home = mkdtempSync(join(tmpdir(), 'fencepost-image-'));
process.on('exit', () => {
  rmSync(home, { recursive: true, force: true });
});

let base = chosenBase;
if (base === undefined && process.platform === 'linux') {
  base = LOCAL_BASE;
  await writeBaseContext(join(home, 'base'));
  buildImage(base, join(home, 'base'), []);
}

// Use a minimal build context. The repository root would send all of node_modules to the Docker engine.
const context = join(home, 'program');
copyProgram(root, context);
for (const path of ['package-lock.json', 'scripts/image', 'scripts/release'])
  cpSync(join(root, path), join(context, path), { recursive: true });
cpSync(join(root, 'cluster/Dockerfile'), join(context, 'Dockerfile'));
const baseFlags = base === undefined ? [] : ['--build-arg', `BASE_IMAGE=${base}`];
if (tag === undefined) buildImage(`fencepost:${version}`, context, ['--tag', 'fencepost', ...baseFlags]);
else buildImage(tag, context, baseFlags);

/** Parses the command line. Exits with code 2 if it is invalid. */
function options() {
  try {
    return parseArgs({ options: { 'base-image': { type: 'string' }, tag: { type: 'string' } } }).values;
  } catch (error) {
    console.error(`${String(error)}\nusage: npm run image -- [--base-image IMAGE] [--tag NAME]`);
    process.exit(2);
  }
}

/**
 * Builds an image and prints its size. On failure, prints Docker's output and exits.
 * @param {string} name
 * @param {string} folder the build context, including its Dockerfile
 * @param {readonly string[]} flags additional flags for `docker build`
 */
function buildImage(name, folder, flags) {
  console.log(`Building ${name} …`);
  const args = ['build', '--network', 'none', '--force-rm', '--tag', name, ...flags, folder];
  const { status, stdout, stderr } = spawnSync('docker', args, { encoding: 'utf8' });
  if (status !== 0) {
    console.error(`${stdout}${stderr}docker build of ${name} failed.`);
    if (base === LOCAL_BASE)
      console.error('If the local Node.js does not run in the image, try: npm run image -- --base-image node:26-slim');
    process.exit(1);
  }
  const bytes = execFileSync('docker', ['image', 'inspect', '--format', '{{.Size}}', name], { encoding: 'utf8' });
  console.log(`${name}: ${Math.round(Number(bytes) / 1e6)} MB`);
}
