/** Type-checks patched sources. A mutant that does not compile would prove nothing. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { root } from '../runner/bundle.js';
import { applyPatch, type Patch, PatchMismatch } from '../runner/patch.js';

/** Diagnostics about unused code are ignored, because a mutant may remove the only use of a name. */
const UNUSED = new Set([6133, 6192, 6196, 6198, 2578]);

/**
 * Returns the compile errors of the production code under each set of patches. Building one program takes half a
 * second, so sets that do not overlap are checked together. Throws if a patch does not match the unpatched source.
 */
export function compileErrors(sets: readonly (readonly Patch[])[]): readonly string[] {
  const found: string[] = [];
  const parsed = new Map<string, ts.SourceFile | undefined>();
  let left = sets;
  while (left.length > 0) {
    const patched = new Map<string, string>();
    const later: (readonly Patch[])[] = [];
    for (const set of left) {
      const alone = withPatches(new Map(), set);
      try {
        for (const [path, text] of withPatches(patched, set)) patched.set(path, text);
      } catch (error) {
        if (!(error instanceof PatchMismatch) || alone.size === 0) throw error;
        later.push(set);
      }
    }
    found.push(...errorsOf(patched, parsed));
    left = later;
  }
  return found;
}

/** Applies `set` on top of `before`, and returns the contents of the changed files by path. */
function withPatches(before: ReadonlyMap<string, string>, set: readonly Patch[]): Map<string, string> {
  const after = new Map<string, string>();
  for (const patch of set) {
    const path = join(root, patch.file);
    after.set(path, applyPatch(after.get(path) ?? before.get(path) ?? readFileSync(path, 'utf8'), patch));
  }
  return after;
}

/** Type-checks the patched files. `parsed` caches the unpatched source files across programs. */
function errorsOf(
  patched: ReadonlyMap<string, string>,
  parsed: Map<string, ts.SourceFile | undefined>,
): readonly string[] {
  const config = join(root, 'src/tsconfig.json');
  const { options } = ts.parseJsonConfigFileContent(
    ts.readConfigFile(config, (path) => ts.sys.readFile(path)).config,
    ts.sys,
    join(root, 'src'),
  );
  const host = ts.createCompilerHost(options);
  const readSource = host.getSourceFile.bind(host);
  host.getSourceFile = (path, version, ...rest) => {
    const text = patched.get(path);
    if (text !== undefined) return ts.createSourceFile(path, text, version);
    if (!parsed.has(path)) parsed.set(path, readSource(path, version, ...rest));
    return parsed.get(path);
  };
  const program = ts.createProgram([...patched.keys()], { ...options, composite: false, noEmit: true }, host);
  const diagnostics = [...patched.keys()].flatMap((path) => {
    const file = program.getSourceFile(path);
    return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
  });
  return diagnostics.filter(({ code }) => !UNUSED.has(code)).map((diagnostic) => ts.formatDiagnostic(diagnostic, host));
}
