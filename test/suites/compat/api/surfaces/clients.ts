/** The public declarations of the other clients. Each language's own tools read them. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { execute } from '../../../../support/processes/child.js';
import { javaClasses } from '../../../clients/java/toolchain.js';

/** The folder of the programs that print the facts. */
export const READERS = join(import.meta.dirname, 'clients');

export function observePython(root: string): Promise<string[]> {
  return linesOf('python3', 'declarations.py', join(root, 'clients/python/src/fencepost'));
}

export function observeGo(root: string): Promise<string[]> {
  return linesOf('go', 'run', 'declarations.go', join(root, 'clients/go'));
}

/** Reads the compiled classes. The proto checks cover the generated ones. */
export async function observeJava(root: string): Promise<string[]> {
  const files = (await javaClasses(root)).flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.class') && !/\/(?:v1|internal)\//.test(file))
      .map((file) => join(folder, file)),
  );
  const printed = (await linesOf('javap', '-protected', ...files)).join('\n');
  // The records are from javap 17, which wrote the exceptions of a method that throws a type variable with slashes.
  const withSlashes = printed.replaceAll(/(?<= throws )[\w.$, ]+, [A-Z](?=;)/g, (list) => list.replaceAll('.', '/'));
  const text = withSlashes.replaceAll('java.lang.', '');
  const bases = new Map([...text.matchAll(/class ([\w.]+) extends ([\w.]+)/g)].map(([, name, base]) => [name, base]));
  return [...text.matchAll(/^(public .*?(?:class|interface) ([\w.$]+).*) \{\n([^}]*)/gm)].flatMap(
    ([, header = '', name, body = '']) => [
      header,
      // A class may gain a base class below its old one.
      header.replace(/(?<= extends )[\w.]+$/, (base) => bases.get(base) ?? base),
      // A class may gain interfaces, so each shorter list of them is a fact too.
      ...[...header.matchAll(/(?<= implements [^<]*),/g)].map(({ index }) => header.slice(0, index)),
      ...(body.match(/\S.*(?=;)/g) ?? []).map((member) => `${name}: ${member}`),
    ],
  );
}

async function linesOf(program: string, ...args: string[]): Promise<string[]> {
  return (await execute(program, args, { cwd: READERS })).stdout.trimEnd().split('\n');
}
