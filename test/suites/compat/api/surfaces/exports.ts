/** What Node itself finds through `package.json`: export paths, runtime names, class hierarchies and the command. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from '../../../../support/processes/child.js';
import { commandOf } from '../../../../support/processes/package.js';

/** Runs inside the package, where its own name resolves through `exports` as it does for a user. */
const PROBE = `
import { existsSync } from 'node:fs';
const facts = [];
for (const specifier of process.argv.slice(1)) {
  const url = new URL(import.meta.resolve(specifier));
  if (!existsSync(url)) continue;
  facts.push(specifier + ' resolves');
  if (!/\\.[cm]?js$/.test(url.pathname)) continue;
  const exported = Object.entries(await import(specifier));
  for (const [name, value] of exported) {
    facts.push(specifier + ' exports ' + typeof value + ' ' + name);
    for (const [baseName, base] of [...exported, ['Error', Error]])
      if (base?.prototype?.isPrototypeOf(value?.prototype)) facts.push(specifier + ': ' + name + ' extends ' + baseName);
  }
}
console.log(JSON.stringify(facts));
`;

/** Every specifier that the package exports. A path that ends in `/*` stands for the files of its folder. */
export function exportedSpecifiers(root: string): string[] {
  const { name, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    name: string;
    exports: Record<string, unknown>;
  };
  return Object.entries(exports)
    .filter(([, target]) => target !== null)
    .flatMap(([path, target]) =>
      path.endsWith('/*') && typeof target === 'string'
        ? readdirSync(join(root, target.slice(0, -1))).map((file) => path.slice(0, -1) + file)
        : [path],
    )
    .map((path) => name + path.slice(1));
}

export async function observeExports(root: string): Promise<string[]> {
  const args = ['--input-type=module', '--eval', PROBE, ...exportedSpecifiers(root)];
  const { stdout } = await execute(process.execPath, args, { cwd: root });
  const isScript = /^#!.*\bnode\b/.test(readFileSync(commandOf(root), 'utf8'));
  return [...(JSON.parse(stdout) as string[]), ...(isScript ? ['bin fencepost is a Node script'] : [])];
}
