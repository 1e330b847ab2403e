/** Thin server archives. Each has only a launcher for a shared copy of its program, so that an install costs little. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { buildCommit } from '../../compat/history.js';
import { LAST_RELEASE } from '../../compat/releases.js';
import { serverArchive } from '../../package/release-tools.js';
import { execute } from '../../../support/processes/child.js';
import { commandOf } from '../../../support/processes/package.js';
import type { Program } from './operator.js';
import type { Programs } from './year.js';

/** Timers and the optimising compiler would take most of the CPU time of these idle, short-lived processes. */
const SETTINGS =
  'FENCEPOST_TICK_MS=100 FENCEPOST_HEARTBEAT_MS=300 FENCEPOST_ELECTION_MIN_MS=1000 FENCEPOST_ELECTION_MAX_MS=1600';
const NODE_FLAGS = '--no-turbofan --no-maglev';

/** Writes both programs into `folder`, because a node's user may be unable to read the checkout. */
export async function writePrograms(folder: string): Promise<Programs> {
  const [current, last, cache] = [join(folder, 'current'), join(folder, 'last'), join(folder, 'compile-cache')];
  for (const each of [current, cache]) mkdirSync(each);
  chmodSync(cache, 0o1777);
  const real = await serverArchive();
  await execute('tar', ['-xf', real, '--strip-components=1', '-C', current]);
  await execute('cp', ['-r', (await buildCommit(LAST_RELEASE.commit)).root, last]);

  const pack = async (name: string, root: string): Promise<Program> => {
    const [bin, archive] = [join(folder, name, 'bin'), join(folder, `${name}.tar.gz`)];
    mkdirSync(bin, { recursive: true });
    // The installer looks for the installed folder in a running node's command line.
    const launch = `${SETTINGS} NODE_COMPILE_CACHE='${cache}' exec -a "$(readlink -f "$0")" '${current}/runtime/bin/node' ${NODE_FLAGS} '${commandOf(root)}' "$@"`;
    writeFileSync(join(bin, 'fencepost'), `#!/bin/bash\n${launch}\n`, { mode: 0o755 });
    await execute('tar', ['-czf', archive, '-C', folder, name]);
    return { root, bin, archive, isCurrent: root === current };
  };
  return {
    current: await pack(basename(real, '.tar.gz'), current),
    lastRelease: await pack(`fencepost-${LAST_RELEASE.version}-linux-${process.arch}`, last),
  };
}
