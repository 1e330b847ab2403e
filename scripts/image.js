/**
 * `npm run image [-- --base-image IMAGE] [--tag NAME]`: installs, builds, and makes the image of `cluster/Dockerfile`.
 * On Linux its base is made of this machine's Node, without a registry; elsewhere it is the one that the Dockerfile names.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { writeBaseContext } from './image/base.js';
import { copyProgram } from './image/program.js';
import { build, checkNode, install, root } from './prepare.js';

const LOCAL_BASE = 'fencepost-base';

checkNode();
const { tag, 'base-image': chosenBase } = options();
if (spawnSync('docker', ['version']).status !== 0) {
  console.error('No Docker engine answers `docker version`: install or start one, and see that this user may use it.');
  process.exit(1);
}
install();
build();

// The user of the image must be able to enter the folders that are made here.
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

// The root would do as the context, but nearly all of its node_modules would be sent to the engine for nothing.
const context = join(home, 'program');
copyProgram(root, context);
for (const path of ['package-lock.json', 'scripts/image'])
  cpSync(join(root, path), join(context, path), { recursive: true });
cpSync(join(root, 'cluster/Dockerfile'), join(context, 'Dockerfile'));
buildImage(tag, context, base === undefined ? [] : ['--build-arg', `BASE_IMAGE=${base}`]);

/** The command line; a wrong one ends this process with 2. */
function options() {
  try {
    return parseArgs({ options: { 'base-image': { type: 'string' }, tag: { type: 'string', default: 'fencepost' } } })
      .values;
  } catch (error) {
    console.error(`${String(error)}\nusage: npm run image -- [--base-image IMAGE] [--tag NAME]`);
    process.exit(2);
  }
}

/**
 * Builds an image and prints its size, or ends this process with what Docker said.
 * @param {string} name
 * @param {string} folder the context, with its Dockerfile
 * @param {readonly string[]} flags more for `docker build`
 */
function buildImage(name, folder, flags) {
  console.log(`Building ${name} …`);
  const args = ['build', '--network', 'none', '--force-rm', '--tag', name, ...flags, folder];
  const { status, stdout, stderr } = spawnSync('docker', args, { encoding: 'utf8' });
  if (status !== 0) {
    console.error(`${stdout}${stderr}docker build of ${name} failed.`);
    if (base === LOCAL_BASE)
      console.error('If this Node needs more than its libraries: npm run image -- --base-image node:22-slim');
    process.exit(1);
  }
  const bytes = execFileSync('docker', ['image', 'inspect', '--format', '{{.Size}}', name], { encoding: 'utf8' });
  console.log(`${name}: ${Math.round(Number(bytes) / 1e6)} MB`);
}
