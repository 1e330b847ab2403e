/** Records the baseline of a release from its built checkout. A recorded baseline is never overwritten. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BASELINES, DECLARATIONS_FILE, ROOT } from './baselines.js';
import { exitOf, Workspace } from './harness/workspace.js';
import { SURFACES } from './surfaces/index.js';
import { freezeDeclarations } from './types/program.js';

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
  const files = new Map([[DECLARATIONS_FILE, freezeDeclarations(root)]]);
  const shown = new Set<string>();
  for (const [name, observe] of Object.entries(SURFACES)) {
    const facts = [...new Set(await observe(root))].sort();
    say(`${name}: ${facts.length} facts`);
    files.set(`${name}.txt`, `${facts.join('\n')}\n`);
    for (const fact of facts) shown.add(fact);
  }
  const untried = await untriedFlags(root, shown);
  if (untried.length > 0) {
    say(
      `No scenario in test/compat/api/surfaces uses these flags. Add them, then record again:\n${untried.join('\n')}`,
    );
    return 1;
  }
  const image = protoImage(root);

  mkdirSync(folder, { recursive: true });
  for (const [name, text] of files) writeFileSync(join(folder, name), text);
  if (!readdirSync(PROTO_IMAGES).some((name) => readFileSync(join(PROTO_IMAGES, name)).equals(image)))
    writeFileSync(imageFile, image);
  say(`Recorded ${folder}`);
  return 0;
}

/** The flags in the release's help that no scenario has used. The baseline would not protect them. */
function untriedFlags(root: string, facts: ReadonlySet<string>): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const listed = async (words: readonly string[], item: RegExp): Promise<string[]> => {
      const run = workspace.start([...words, '--help']);
      await exitOf(run);
      const items = [...run.stdout.matchAll(item)].map(([, name = '']) => name);
      if (items.length === 0) throw new Error(`cannot read the help of fencepost ${words.join(' ')}:\n${run.stdout}`);
      return items.filter((name) => name !== 'help' && name !== '--help');
    };
    const untried: string[] = [];
    for (const command of await listed([], /^ {2}([a-z][\w-]*)/gm))
      for (const flag of await listed([command], /^ {2}(?:-\w, )?(--[\w-]+)/gm)) {
        const isSetting = command === 'start' && facts.has(`flag ${flag} takes effect`);
        if (!isSetting && !facts.has(`${command} accepts ${flag}`)) untried.push(`fencepost ${command} ${flag}`);
      }
    return untried;
  });
}

function protoImage(root: string): Buffer {
  const args = ['build', '--exclude-source-info', '--path', 'proto/fencepost/v1', '-o', '-'];
  return execFileSync(join(ROOT, 'node_modules/.bin/buf'), args, { cwd: root });
}
