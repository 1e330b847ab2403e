/**
 * `npm test`: installs, builds and runs the tiers `unit` and `smoke`, which need only Node and npm.
 * `npm test -- PATH…` runs the files of any tier whose path contains one of the strings.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { checkNode, install, root } from '../build/prepare.js';
import { prepareServers, vitest } from './vitest.js';

const NEEDS_SERVERS = /\.(system|process|load|container)\.test\.ts$/;

/**
 * Whether a file that the filters select may need the packages of `test/support/third-party`.
 * @param {readonly string[]} filters parts of paths, with an optional `:LINE`
 * @returns {boolean}
 */
function needsServers(filters) {
  const parts = filters.map((filter) => join(filter.replace(/:\d+$/, '')));
  return readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((name) => NEEDS_SERVERS.test(name))
    .some((name) => parts.some((part) => join(root, 'test', name).includes(part)));
}

checkNode();
install();
const args = process.argv.slice(2);
// The runner's own parser tells a path from the value of a flag. It can be loaded only after the installation.
const { parseCLI } = await import('vitest/node');
const { filter } = parseCLI(['vitest', 'run', ...args]);
if (filter.length === 0) process.exit(vitest([...args, '--project=unit', '--project=smoke'], { FENCEPOST_GATE: '1' }));
if (needsServers(filter)) prepareServers();
process.exit(vitest(args));
