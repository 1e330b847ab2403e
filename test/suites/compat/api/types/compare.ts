/** Compares every export of the frozen entry points with the current one of the same name. */
import ts from 'typescript';
import { isExternal, typeParametersOf } from './inspect.js';
import { TypeWalk } from './walk.js';

export interface EntryPair {
  readonly name: string;
  /** Paths of the two declaration files; `after` is undefined when the entry point has none any more. */
  readonly before: string;
  readonly after: string | undefined;
}

/** One line for each change that breaks a program. Empty when the new declarations are compatible. */
export function typeBreaks(program: ts.Program, entries: readonly EntryPair[]): string[] {
  // An unresolved import has the type `any`, which is compatible with everything.
  const errors = program
    .getSourceFiles()
    .filter((file) => !isExternal(file))
    .flatMap((file) => [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)])
    .map(({ file, messageText }) => `${file?.fileName ?? ''}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`);
  if (errors.length > 0) throw new Error(`the declarations do not compile:\n${errors.join('\n')}`);

  const checker = program.getTypeChecker();
  const walk = new TypeWalk(checker);
  return entries.flatMap(({ name, before, after }) => {
    if (after === undefined) return [`${name} has no declarations`];
    const current = exportsOf(program, after);
    return [...exportsOf(program, before)].flatMap(([exported, symbol]) => {
      const now = current.get(exported);
      const breaks = now === undefined ? [': is no longer exported'] : exportBreaks(checker, walk, symbol, now);
      return [...new Set(breaks)].map((text) => `${name} ${exported}${text}`);
    });
  });
}

function exportBreaks(checker: ts.TypeChecker, walk: TypeWalk, before: ts.Symbol, after: ts.Symbol): string[] {
  const breaks: string[] = [];
  if (before.flags & ts.SymbolFlags.Type) {
    if (!(after.flags & ts.SymbolFlags.Type)) return [': is no longer a type'];
    breaks.push(...walk.typeParameters(typeParametersOf(checker, before), typeParametersOf(checker, after), 'output'));
    // A name does not say which way its values flow. The functions that use the type check that direction.
    const [old, now] = [checker.getDeclaredTypeOfSymbol(before), checker.getDeclaredTypeOfSymbol(after)];
    const asOutput = walk.compare(old, now, 'output');
    if (asOutput.length > 0 && walk.compare(old, now, 'input').length > 0) breaks.push(...asOutput);
  }
  if (before.flags & ts.SymbolFlags.Value) {
    if (!(after.flags & ts.SymbolFlags.Value)) return [': is no longer a value'];
    breaks.push(...walk.compare(checker.getTypeOfSymbol(before), checker.getTypeOfSymbol(after), 'output'));
  }
  return breaks;
}

/** The exports of a module by name, with re-exports resolved. */
export function exportsOf(program: ts.Program, path: string): Map<string, ts.Symbol> {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(path);
  const module = file && checker.getSymbolAtLocation(file);
  if (module === undefined) throw new Error(`${path} is not a module`);
  const resolved = (symbol: ts.Symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  return new Map(checker.getExportsOfModule(module).map((symbol) => [symbol.name, resolved(symbol)]));
}
