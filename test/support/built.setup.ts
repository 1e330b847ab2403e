import { execFileSync } from 'node:child_process';

/** Tests that start processes start what `dist` holds, so it has to be what `src` says. Costs 0.4 s when it is. */
export default function setup(): void {
  execFileSync(process.execPath, ['node_modules/typescript/bin/tsc', '-b', 'src', '--noCheck'], { stdio: 'inherit' });
}
