/** A year of an operator's tasks and accidents for each seed. README.md describes the method. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, test, vi } from 'vitest';
import { requireRelease } from '../../compat/history.js';
import { LAST_RELEASE } from '../../compat/releases.js';
import { Child } from '../../../support/processes/child.js';
import { bundle } from '../../../support/processes/ipc-child.js';
import { ROOT } from '../../../support/processes/package.js';
import { seedsFrom } from '../../../support/seeds.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { installStandIns } from '../host.js';
import { writePrograms } from './programs.js';
import type { Programs } from './year.js';

const WAYS = [
  { way: 'printed', variable: 'FENCEPOST_YEAR_SEEDS', otherwise: '' },
  { way: 'ssh', variable: 'FENCEPOST_YEAR_SSH_SEEDS', otherwise: '339' },
];
/** Any chosen seed turns the default year off. */
const defaults = WAYS.filter(({ otherwise }) => otherwise !== '');
const chosen = WAYS.filter(({ variable }) => variable in process.env);
const YEARS = (chosen.length > 0 ? chosen : defaults).flatMap((way) =>
  seedsFrom(way.variable, way.otherwise).map((seed) => ({ seed, ...way })),
);
const OPENSSH_BIN = process.env['FENCEPOST_OPENSSH_BIN'];
/** No packet leaves these namespaces, and every process in them ends with the first. */
const ISOLATION = ['--net', '--pid', '--mount-proc', '--kill-child'];
const TRANSCRIPTS = join(ROOT, '.cache/year');

// More years at once take longer in total, because waiting nodes use the CPU too.
vi.setConfig({ maxConcurrency: availableParallelism() });

const folder = temporaryFolder(afterAll);
const standIns = installStandIns(folder);
let built: Promise<[string, Programs]> | undefined;
afterAll(async () => {
  if (built !== undefined) rmSync((await built)[0], { recursive: true });
});

test.concurrent.for(YEARS)(
  'a cluster survives the year of seed $seed with $way steps',
  { timeout: 2_400_000 },
  async ({ seed, way, variable }, context) => {
    const name = `${way}-${seed}`;
    const cwd = join(folder, name);
    const env = { PATH: `${standIns}:/usr/sbin:/usr/bin:/sbin:/bin`, HOSTS: cwd };
    const tools = spawnSync('unshare', [...ISOLATION, 'ip', 'link', 'add', 'type', 'veth'], { env });
    context.skip(tools.status !== 0, 'needs root, unshare and iproute2');
    context.skip(way === 'ssh' && OPENSSH_BIN === undefined, 'needs OpenSSH 10 in FENCEPOST_OPENSSH_BIN, and sudo');
    await requireRelease(LAST_RELEASE, context);
    const [bundled, programs] = await (built ??= Promise.all([
      bundle('year', 'suites/deploy/year/child.ts'),
      writePrograms(folder),
    ]));
    for (const each of [cwd, TRANSCRIPTS]) mkdirSync(each, { recursive: true });

    // A host has its own /opt, which hides the installed programs.
    const openssh = way === 'ssh' ? join(cwd, 'openssh') : null;
    if (openssh !== null) cpSync(dirname(OPENSSH_BIN ?? ''), openssh, { recursive: true, verbatimSymlinks: true });

    const transcript = join(TRANSCRIPTS, `${name}.log`);
    // The shell is process 1, which must reap the orphans.
    const script = '"$@" >"$0"; code=$?; { tail -n +1 host*/log; times; } >"${0%.log}.hosts.log"; exit $code';
    const year = [
      process.execPath,
      '--no-warnings',
      join(bundled, 'child.mjs'),
      String(seed),
      JSON.stringify(programs),
      JSON.stringify(openssh),
    ];
    const child = new Child('unshare', [...ISOLATION, 'sh', '-c', script, transcript, ...year], { cwd, env });
    context.onTestFinished(async () => {
      await child.kill();
      rmSync(cwd, { recursive: true });
    });
    const { code, stderr } = await child.result();
    const lines = readFileSync(transcript, 'utf8').split('\n');
    if (code === 0) {
      console.log(
        [`The events of ${variable}=${seed}:`, ...lines.filter((line) => line.includes('EVENT {'))].join('\n'),
      );
      return;
    }
    const end = lines.slice(-40).join('\n');
    throw new Error(`${variable}=${seed}: ${stderr}\nThe end of ${transcript}:\n${end}`);
  },
);
