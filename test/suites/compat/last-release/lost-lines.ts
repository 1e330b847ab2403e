/** An import of a project file, which changes whenever a file moves. */
const RELATIVE_IMPORT = /^import [^;]*? from '\.[^']*';$/gm;
/** A comment in any of the four languages, or a Python docstring of one line. */
const COMMENT = /^(\/\/ |\/\*\*|\* |\*\/?$|# |""".*"""$)/;

function codeOf(text: string): string[] {
  const lines = text.replace(RELATIVE_IMPORT, '').split('\n');
  return lines.map((line) => line.trim()).filter((line) => line !== '' && !COMMENT.test(line));
}

/** Whether a line of code was removed, changed or reordered. Added lines do not count. */
export function hasLostLines(released: string, today: string): boolean {
  const expected = codeOf(released);
  let found = 0;
  for (const line of codeOf(today)) if (line === expected[found]) found++;
  return found < expected.length;
}

/** The paths that a file may have today. A test that moves between the gate and the full run gains or loses `.full`. */
export function namesOf(path: string): string[] {
  const [, name, ending] = /^(.+?)(?:\.full)?(\.\w+\.test\.ts)$/.exec(path) ?? [];
  return name === undefined ? [path] : [...new Set([path, `${name}${ending}`, `${name}.full${ending}`])];
}
