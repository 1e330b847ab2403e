/** Checks that a user can name, and read about, everything that an entry point exposes. */
import ts from 'typescript';
import { exportsOf } from './compare.js';
import { hasModifier, isExternal } from './inspect.js';

const NAMED_TYPE = ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias | ts.SymbolFlags.Enum;

/** One line for each export or member without a docstring, and for each type that is used but not exported. */
export function omissions(program: ts.Program, entry: string): string[] {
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
    const used = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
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

function isDocumented(node: ts.Node): boolean {
  return ts.getJSDocCommentsAndTags(node).length > 0;
}

/** A class documents its constructor, and a getter its setter. */
function needsDocstring(member: ts.ClassElement | ts.TypeElement): boolean {
  if (ts.isConstructorDeclaration(member) || ts.isSetAccessor(member)) return false;
  if (member.name !== undefined && ts.isPrivateIdentifier(member.name)) return false;
  return !hasModifier(member, ts.ModifierFlags.Private);
}
