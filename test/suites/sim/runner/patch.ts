/** In-memory source patches. The mutation tests use them to remove a safety rule without changing a file on disk. */

/** Replaces one piece of text in one source file. */
export interface Patch {
  /** Relative to the root of the repository: `src/core/raft/log.ts`. */
  readonly file: string;
  /** Must occur exactly once in the file, so that the patch cannot apply in an unintended place. */
  readonly text: string;
  readonly replacement: string;
}

/** The patch no longer matches the source code and must be updated. */
export class PatchMismatch extends Error {
  override readonly name = 'PatchMismatch';
  constructor({ file, text }: Patch, found: number) {
    super(`a patch of ${file} must match exactly one place and matches ${found}: ${JSON.stringify(text)}`);
  }
}

/** Returns `source` with the patch applied. Throws {@link PatchMismatch} unless `text` occurs exactly once. */
export function applyPatch(source: string, patch: Patch): string {
  const parts = source.split(patch.text);
  if (parts.length !== 2) throw new PatchMismatch(patch, parts.length - 1);
  return parts.join(patch.replacement);
}

/**
 * Returns the name of the function in which the patch's text begins, as a stack trace shows it, or undefined if there
 * is none. The search relies on the formatter's indentation: none for functions, two spaces for methods.
 */
export function patchedFunction(source: string, patch: Patch): string | undefined {
  const before = source.slice(0, source.indexOf(patch.text)).split('\n');
  // A text that starts in the middle of a declaration's first line belongs to that declaration.
  const at = source.indexOf(patch.text);
  const end = source.indexOf('\n', at);
  before[before.length - 1] = source.slice(source.lastIndexOf('\n', at) + 1, end < 0 ? source.length : end);
  for (const line of before.reverse()) {
    const named =
      /^(?:export )?(?:async )?function\*? (\w+)/.exec(line) ?? /^ {2}(?:static |async )*(#?\w+)\(.*\{$/.exec(line);
    if (named?.[1] !== undefined) return named[1];
    if (/^ {2}(?:static |async )*(#?\w+)\($/.test(line))
      return line
        .trim()
        .replace(/^(?:static |async )*/, '')
        .slice(0, -1);
  }
  return undefined;
}
