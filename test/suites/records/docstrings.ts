/** Checks that a user can name, and read about, everything that an entry point exposes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { ROOT } from '../../support/processes/package.js';
import type { Mismatch } from './record.js';

/** The package's `exports`. Only an entry point has conditions; any other export is a file's path. */
type Exports = Record<string, string | { readonly types: { readonly default: string } }>;

const NAMED_TYPE = ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias | ts.SymbolFlags.Enum;

/** Examines the declarations of the built package. */
export function undocumentedExports(): Mismatch[] {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { exports: Exports };
  const entries = Object.values(exports).flatMap((target) =>
    typeof target === 'string' ? [] : [join(ROOT, target.types.default)],
  );
  const program = ts.createProgram(entries, { module: ts.ModuleKind.NodeNext, types: ['node'], noEmit: true });
  return entries
    .map((file) => ({ file, problems: omissions(program, file) }))
    .filter(({ problems }) => problems.length > 0);
}

/** One line for each export or member without a docstring, and for each type that is used but not exported. */
function omissions(program: ts.Program, entry: string): string[] {
  const checker = program.getTypeChecker();
  const exports = exportsOf(program, entry);
  const exported = new Set(exports.values());
  const found = new Set<string>();

  const checkReferences = (name: string, node: ts.Node): void => {
    ts.forEachChild(node, (child) => {
      checkReferences(name, child);
    });
    const symbol = ts.isIdentifier(node) ? checker.getSymbolAtLocation(node) : undefined;
    if (symbol === undefined) return;
    const used = withoutAlias(checker, symbol);
    const needsName = (used.flags & NAMED_TYPE) !== 0 || ts.isTypeQueryNode(node.parent);
    if (needsName && !exported.has(used) && used.declarations?.some(isExternal) === false)
      found.add(`${name}: uses ${used.name}, which is not exported`);
  };

  for (const [name, { declarations = [] }] of exports) {
    for (const declaration of declarations) {
      checkReferences(name, declaration);
      if (!isDocumented(declaration)) found.add(`${name}: has no docstring`);
      if (!ts.isClassDeclaration(declaration) && !ts.isInterfaceDeclaration(declaration)) continue;
      for (const member of declaration.members) {
        if (needsDocstring(member) && !isDocumented(member))
          found.add(`${name}.${member.name?.getText() ?? '()'}: has no docstring`);
      }
    }
  }
  return [...found];
}

function exportsOf(program: ts.Program, path: string): Map<string, ts.Symbol> {
  const checker = program.getTypeChecker();
  const file = program.getSourceFile(path);
  const module = file && checker.getSymbolAtLocation(file);
  if (module === undefined) throw new Error(`${path} is not a module`);
  return new Map(checker.getExportsOfModule(module).map((symbol) => [symbol.name, withoutAlias(checker, symbol)]));
}

function withoutAlias(checker: ts.TypeChecker, symbol: ts.Symbol): ts.Symbol {
  return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
}

/** Whether the standard library or a dependency declares this node. */
function isExternal(node: ts.Node): boolean {
  return node.getSourceFile().fileName.includes('/node_modules/');
}

function isDocumented(node: ts.Node): boolean {
  return ts.getJSDocCommentsAndTags(node).length > 0;
}

/** A class documents its constructor, and a getter its setter. */
function needsDocstring(member: ts.ClassElement | ts.TypeElement): boolean {
  if (ts.isConstructorDeclaration(member) || ts.isSetAccessor(member)) return false;
  if (member.name !== undefined && ts.isPrivateIdentifier(member.name)) return false;
  return (ts.getCombinedModifierFlags(member) & ts.ModifierFlags.Private) === 0;
}
