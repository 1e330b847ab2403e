/**
 * Selects the public tests of Go and Java with the compiler. In another package, a declaration that needs a private
 * name does not compile. The compiler must see the release's own client, or a removed API would deselect its tests.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Child } from '../../../support/processes/child.js';

const ERROR = /^(\S+(?:_test\.go|\.java)):(\d+):(?:\d+:| error:)/gm;
/** The first line of a block whose members can be removed singly. */
const CONTAINER = /^import \($|^[\w ]*\bclass \w+ \{$/;

export function rewrite(file: string, change: (text: string) => string): void {
  writeFileSync(file, change(readFileSync(file, 'utf8')));
}

/** Removes each declaration with an error until the tests compile. The compiler's paths are relative to `folder`. */
export async function prune(folder: string, compile: () => Child): Promise<void> {
  for (let previous = ''; ;) {
    const compiler = compile();
    if ((await compiler.exited) === 0) return;
    if (compiler.output === previous) throw new Error(`the release's tests do not compile:\n${previous}`);
    previous = compiler.output;
    for (const [, file = '', line] of compiler.output.matchAll(ERROR))
      rewrite(resolve(folder, file), (text) => withoutDeclaration(text.split('\n'), Number(line) - 1).join('\n'));
  }
}

/** Finds the declaration by its indentation. Its lines become empty, so that a failure cites the released line. */
function withoutDeclaration(lines: readonly string[], error: number): readonly string[] {
  if (lines[error] === '') return lines;
  // Empty lines and closing brackets belong to the declaration above them.
  const depths = lines.map((line) => (/^\s*([)}]|$)/.test(line) ? Infinity : line.search(/\S/)));
  const depthAt = (at: number): number => depths[at] ?? 0;
  let first = error;
  for (let at = error; at >= 0; at--) {
    if (depthAt(at) >= depthAt(first)) continue;
    if (CONTAINER.test(lines[at] ?? '')) break;
    first = at;
  }
  const depth = depthAt(first);
  const isAnnotation = (at: number): boolean => depthAt(at) === depth && /^\s*@.*[^;]$/.test(lines[at] ?? '');
  // An annotation may have several lines.
  const above = (at: number): number => depths.findLastIndex((each, index) => index < at && each <= depth);
  const end = lines.findIndex(
    (line, at) =>
      at > first && line !== '' && (line.search(/\S/) < depth || (depthAt(at) === depth && !isAnnotation(above(at)))),
  );
  while (isAnnotation(above(first))) first = above(first);
  return [...lines].fill('', first, end === -1 ? lines.length : end);
}
