/**
 * The first stage of `cluster/Dockerfile`: lays out `program`, `bin` and `data` in the folder that its argument names.
 * Runs in the base image, so it knows the processor and the Node of the image, whatever machine sent the files.
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { copyProgram } from './program.js';

const COMMANDS = { fencepost: 'dist/cli/main.js', 'fencepost-probe': 'probe.js' };

const [, , out] = process.argv;
if (out === undefined) throw new Error('usage: assemble.js FOLDER');
const program = join(out, 'program');
copyProgram(join(import.meta.dirname, '../..'), program);
cpSync(join(import.meta.dirname, 'probe.js'), join(program, 'probe.js'));

// The package has LevelDB compiled for every system, which is why one that was installed on macOS serves here.
const prebuilds = join(program, 'node_modules/classic-level/prebuilds');
for (const system of readdirSync(prebuilds)) {
  if (system !== `linux-${process.arch}`) rmSync(join(prebuilds, system), { recursive: true });
}
// A base on which it cannot be loaded fails the build, not the first start.
execFileSync(process.execPath, ['--eval', 'require("classic-level")'], { cwd: program, stdio: 'inherit' });

// The files belong to root and are read by another user, whatever the umask was where they were checked out.
for (const name of ['.', ...readdirSync(program, { recursive: true, encoding: 'utf8' })]) {
  const path = join(program, name);
  chmodSync(path, statSync(path).isDirectory() ? 0o755 : 0o644);
}

mkdirSync(join(out, 'data'));
mkdirSync(join(out, 'bin'));
for (const [name, file] of Object.entries(COMMANDS)) {
  // Not a link: the first line of main.js asks for /usr/bin/env, which a base need not have.
  writeFileSync(join(out, 'bin', name), `#!${process.execPath}\nimport('/opt/fencepost/${file}');\n`, { mode: 0o755 });
}
