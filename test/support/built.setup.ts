import { execFileSync } from 'node:child_process';

const BUILD = `import { build } from './scripts/build/prepare.js'; build();`;

/** Builds `dist`, which the tests that start processes run. The build is incremental, so it is fast when up to date. */
export default function setup(): void {
  execFileSync(process.execPath, ['--input-type=module', '--eval', BUILD], { stdio: 'inherit' });
}
