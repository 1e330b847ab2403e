/** Questions about single types and members that the compiler's API does not answer directly. */
import ts from 'typescript';

/** The key of every member whose name is a unique symbol. Programs cannot name those, so they may be renamed. */
export const BRAND = '[brand]';

/** Whether the standard library or a dependency declares this node. */
export function isExternal(node: ts.Node): boolean {
  return node.getSourceFile().fileName.includes('/node_modules/');
}

/** Whether this is a class or interface of the standard library or of a dependency. */
export function isExternalType(type: ts.Type): boolean {
  const symbol = type.getSymbol();
  const named = symbol !== undefined && (symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) !== 0;
  return named && (symbol.declarations ?? []).some(isExternal);
}

export function hasMembers(type: ts.Type): boolean {
  return (type.flags & ts.TypeFlags.Object) !== 0 || type.isIntersection();
}

export function alternativesOf(type: ts.Type): readonly ts.Type[] {
  return type.isUnion() ? type.types : [type];
}

/** The generic type that `type` instantiates. */
export function targetOf(type: ts.Type): ts.Type | undefined {
  return (type as Partial<ts.TypeReference>).target;
}

export function nameOf(type: ts.Type): string | undefined {
  return (type.aliasSymbol ?? type.getSymbol())?.name;
}

export function hasModifier(declaration: ts.Declaration | undefined, flags: ts.ModifierFlags): boolean {
  return declaration !== undefined && (ts.getCombinedModifierFlags(declaration) & flags) !== 0;
}

export function isOptional(member: ts.Symbol): boolean {
  return (member.flags & ts.SymbolFlags.Optional) !== 0;
}

export function isReadonly(member: ts.Symbol): boolean {
  const getterOnly = (member.flags & ts.SymbolFlags.Accessor) === ts.SymbolFlags.GetAccessor.valueOf();
  return getterOnly || hasModifier(member.valueDeclaration, ts.ModifierFlags.Readonly);
}

/** The members of a type by name. Private members count as a brand: both keep programs from making such a value. */
export function membersOf(checker: ts.TypeChecker, type: ts.Type): Map<string, ts.Symbol> {
  const members = checker.getPropertiesOfType(type).filter(({ flags }) => !(flags & ts.SymbolFlags.Prototype));
  return new Map(members.map((member) => [keyOf(member), member]));
}

function keyOf(member: ts.Symbol): string {
  const declaration = member.valueDeclaration;
  const name = ts.getNameOfDeclaration(declaration);
  if (name === undefined) return member.name;
  if (ts.isPrivateIdentifier(name) || hasModifier(declaration, ts.ModifierFlags.Private)) return BRAND;
  if (!ts.isComputedPropertyName(name) || !member.name.startsWith('__@')) return member.name;
  return name.expression.getText().startsWith('Symbol.') ? name.getText() : BRAND;
}

/** What a signature asks of its callers. */
export function parametersOf(checker: ts.TypeChecker, signature: ts.Signature) {
  return signature.parameters.map((symbol) => {
    const declaration = symbol.valueDeclaration as ts.ParameterDeclaration;
    const rest = declaration.dotDotDotToken !== undefined;
    const required = !rest && !checker.isOptionalParameter(declaration);
    return { name: symbol.name, type: checker.getTypeOfSymbol(symbol), rest, required };
  });
}

/** How many programs may call a constructor: 0 none, 1 subclasses, 2 all. */
export function accessOf({ declaration }: ts.Signature): number {
  if (hasModifier(declaration, ts.ModifierFlags.Private)) return 0;
  const abstract =
    declaration !== undefined &&
    ts.isConstructorDeclaration(declaration) &&
    hasModifier(declaration.parent, ts.ModifierFlags.Abstract);
  return abstract || hasModifier(declaration, ts.ModifierFlags.Protected) ? 1 : 2;
}

/** The type parameters of an exported class, interface or type alias. */
export function typeParametersOf(checker: ts.TypeChecker, symbol: ts.Symbol): ts.TypeParameter[] {
  const declaration = symbol.declarations?.find(
    (node) => ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node),
  );
  return (declaration?.typeParameters ?? []).map((parameter) => checker.getTypeAtLocation(parameter));
}
