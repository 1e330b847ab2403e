import { execFileSync } from 'node:child_process';

/** Builds `dist`, which the tests that start processes run. The build is incremental, so it is fast when up to date. */
export default function setup(): void {
  execFileSync(process.execPath, ['node_modules/typescript/bin/tsc', '-b', 'src', '--noCheck'], { stdio: 'inherit' });
}
