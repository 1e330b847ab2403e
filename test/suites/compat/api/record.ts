/** Records the baseline of a release from its built checkout. A recorded baseline is never overwritten. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../support/processes/package.js';
import { RELEASES } from '../releases.js';
import { BASELINES, newFacts, type SurfaceName, writeFacts } from './baselines.js';
import { SURFACES } from './surfaces/index.js';

const USAGE = 'usage: npm run compat:record-api -- RELEASE BUILT_CHECKOUT';
const PROTO_IMAGES = join(ROOT, 'proto/baseline');

/** Resolves to the exit code. Nothing is written unless every surface was observed. */
export async function main(args: readonly string[], say: (line: string) => void): Promise<number> {
  const [release = '', checkout = ''] = args;
  const folder = join(BASELINES, release);
  const imageFile = join(PROTO_IMAGES, `${release}.binpb`);
  if (args.length !== 2 || !/^\w[\w.-]*$/.test(release) || !existsSync(join(checkout, 'package.json'))) {
    say(USAGE);
    return 2;
  }
  if (existsSync(folder) || existsSync(imageFile)) {
    say(`Release ${release} already has a baseline. Baselines are never overwritten.`);
    return 2;
  }

  const root = realpathSync(checkout);
  const earlier = RELEASES.filter(({ version }) => version !== release);
  const files = new Map<string, string[]>();
  const shown = new Set<string>();
  for (const name of Object.keys(SURFACES) as SurfaceName[]) {
    const facts = await SURFACES[name].observe(root);
    const added = newFacts(name, facts, earlier);
    say(`${name}: ${added.length} new facts`);
    files.set(`${release}/${name}.txt`, added);
    for (const fact of facts) shown.add(fact);
  }
  const untried = untriedFlags(shown);
  if (untried.length > 0) {
    say(
      `No scenario in test/suites/compat/api/surfaces uses these flags. Add them, then record again:\n${untried.join('\n')}`,
    );
    return 1;
  }
  const image = protoImage(root);

  mkdirSync(folder, { recursive: true });
  for (const [path, facts] of files) writeFacts(path, facts);
  if (!readdirSync(PROTO_IMAGES).some((name) => readFileSync(join(PROTO_IMAGES, name)).equals(image)))
    writeFileSync(imageFile, image);
  say(`Recorded ${folder}`);
  return 0;
}

/** The declared flags that no scenario has used, on any command or in either spelling of a duration. */
function untriedFlags(facts: ReadonlySet<string>): string[] {
  const text = [...facts].join('\n');
  const tried = new Set(text.match(/(?<=^flag |^\S+ accepts )--\S+/gm));
  // `update-pods` needs Kubernetes, and only the chart of the same release calls it.
  // A drill takes too long for a recording, and `--ssh` needs hosts, so the release's own tests check those flags.
  return [...text.matchAll(/^(?!update-pods |drill )(\S+) declares (?!--help |--ssh)(--\S+)/gm)]
    .filter(([, , flag = '']) => !tried.has(flag) && !tried.has(`${flag}-ms`))
    .map(([, command, flag]) => `fencepost ${command} ${flag}`);
}

function protoImage(root: string): Buffer {
  const args = ['build', '--exclude-source-info', '--path', 'proto/fencepost/v1', '-o', '-'];
  return execFileSync(join(ROOT, 'node_modules/.bin/buf'), args, { cwd: root });
}
