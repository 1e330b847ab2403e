/**
 * The first stage of `cluster/Dockerfile`. It creates `program`, `bin`, `data` and `nodes` in the directory given as
 * its argument. It runs in the base image, so it sees the image's architecture and Node.js, not those of the build host.
 */
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MAX_MEMBERS } from '../../dist/base/limits.js';
import { writeProgram } from '../release/program.js';

const COMMANDS = { fencepost: 'dist/cli/main.js', 'fencepost-probe': 'probe.js' };

const [, , out] = process.argv;
if (out === undefined) throw new Error('usage: assemble.js FOLDER');
const program = join(out, 'program');
cpSync(join(import.meta.dirname, 'probe.js'), join(program, 'probe.js'));
writeProgram(join(import.meta.dirname, '../..'), program, process.execPath);

mkdirSync(join(out, 'data'));
for (let number = 1; number <= MAX_MEMBERS; number++) mkdirSync(join(out, 'nodes', `n${number}`), { recursive: true });
mkdirSync(join(out, 'bin'));
// The local base image links this path to that of the host, which may have spaces. A shebang cannot have any.
const node = existsSync('/usr/local/bin/node') ? '/usr/local/bin/node' : process.execPath;
for (const [name, file] of Object.entries(COMMANDS)) {
  // A symlink would not work: the shebang of main.js needs /usr/bin/env, which the base image may lack.
  writeFileSync(join(out, 'bin', name), `#!${node}\nimport('/opt/fencepost/${file}');\n`, { mode: 0o755 });
}
