/**
 * The first stage of `cluster/Dockerfile`. It creates `program`, `bin` and `data` in the directory given as its
 * argument. It runs in the base image, so it sees the image's architecture and Node.js, not those of the build host.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { copyProgram } from './program.js';

const COMMANDS = { fencepost: 'dist/cli/main.js', 'fencepost-probe': 'probe.js' };

const [, , out] = process.argv;
if (out === undefined) throw new Error('usage: assemble.js FOLDER');
const program = join(out, 'program');
copyProgram(join(import.meta.dirname, '../..'), program);
cpSync(join(import.meta.dirname, 'probe.js'), join(program, 'probe.js'));

// classic-level ships binaries for every platform, so an installation from macOS works here. Keep only the one in use.
const prebuilds = join(program, 'node_modules/classic-level/prebuilds');
for (const system of readdirSync(prebuilds)) {
  if (system !== `linux-${process.arch}`) rmSync(join(prebuilds, system), { recursive: true });
}
// If the base image cannot load LevelDB, fail the build instead of the first start.
execFileSync(process.execPath, ['--eval', 'require("classic-level")'], { cwd: program, stdio: 'inherit' });

// Root owns the files and another user reads them, so their modes must not depend on the umask of the checkout.
for (const name of ['.', ...readdirSync(program, { recursive: true, encoding: 'utf8' })]) {
  const path = join(program, name);
  chmodSync(path, statSync(path).isDirectory() ? 0o755 : 0o644);
}

mkdirSync(join(out, 'data'));
mkdirSync(join(out, 'bin'));
// The local base image links this path to that of the host, which may have spaces. A shebang cannot have any.
const node = existsSync('/usr/local/bin/node') ? '/usr/local/bin/node' : process.execPath;
for (const [name, file] of Object.entries(COMMANDS)) {
  // A symlink would not work: the shebang of main.js needs /usr/bin/env, which the base image may lack.
  writeFileSync(join(out, 'bin', name), `#!${node}\nimport('/opt/fencepost/${file}');\n`, { mode: 0o755 });
}
