/** Reduces declaration files to the public API. Most of what they declare is used only inside the package. */
import ts from 'typescript';
import { isExternal } from './inspect.js';

/** The package's files, each with only the statements, imports and re-exports that the `entries` need. */
export function reachableFiles(program: ts.Program, entries: readonly string[]): ts.SourceFile[] {
  const checker = program.getTypeChecker();
  const needed = new Set<ts.Node>();
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node)) need(checker.getSymbolAtLocation(node));
    ts.forEachChild(node, visit);
  };
  const need = (symbol: ts.Symbol | undefined): void => {
    if (symbol === undefined) return;
    for (const declaration of symbol.declarations ?? []) {
      if (isExternal(declaration) || needed.has(declaration)) continue;
      const statement = ts.findAncestor(declaration, (node) => node.parent === declaration.getSourceFile());
      const isNew = statement !== undefined && !needed.has(statement);
      for (const node of [declaration, statement ?? declaration, declaration.getSourceFile()]) needed.add(node);
      if (symbol.flags & ts.SymbolFlags.Alias) need(checker.getImmediateAliasedSymbol(symbol));
      else if (isNew) visit(statement);
    }
  };
  const needModule = (name: ts.Node): void => {
    const module = checker.getSymbolAtLocation(name);
    if (module !== undefined) [module, ...checker.getExportsOfModule(module)].forEach(need);
  };
  for (const file of program.getSourceFiles()) if (entries.includes(file.fileName)) needModule(file);
  // No symbol leads to `export *` or `export {}`. The loop also sees the files that it adds to the set.
  for (const file of needed) {
    if (!ts.isSourceFile(file)) continue;
    for (const statement of file.statements.filter(ts.isExportDeclaration)) {
      const { moduleSpecifier, exportClause } = statement;
      if (moduleSpecifier === undefined || exportClause === undefined) needed.add(statement);
      if (moduleSpecifier !== undefined && exportClause === undefined) needModule(moduleSpecifier);
    }
  }

  const prune = (node: ts.Node): ts.Node | undefined => {
    const isRemovable = ts.isSourceFile(node.parent) || ts.isImportOrExportSpecifier(node);
    return isRemovable && !needed.has(node) ? undefined : ts.visitEachChild(node, prune, undefined);
  };
  const files = program.getSourceFiles().filter((file) => needed.has(file));
  return files.map((file) => ts.visitEachChild(file, prune, undefined));
}
