/**
 * Compares a released type with the current one, member by member.
 *
 * The compiler's assignability is right only for the leaves. On whole types it misses a removed optional member and a
 * narrowed method parameter, and it rejects two identical copies of a branded type or of a class with private members.
 */
import ts from 'typescript';
import {
  accessOf,
  alternativesOf,
  BRAND,
  hasMembers,
  hasModifier,
  isExternalType,
  isOptional,
  isReadonly,
  membersOf,
  nameOf,
  parametersOf,
  targetOf,
} from './inspect.js';

/** `output`: the package makes the value and a program reads it. `input`: the reverse. */
export type Flow = 'input' | 'output';

/** Results that the package takes back only in the constructors of its errors. They may gain required fields. */
const RESULTS_PASSED_BACK = new Set(['EndInfo', 'LeaseInfo']);
/** A generic method that returns its own interface expands without end. */
const MAX_DEPTH = 40;

/** Each method returns the breaks that it finds, as a path relative to its arguments, a colon and a description. */
export class TypeWalk {
  readonly #checker: ts.TypeChecker;
  readonly #known = {
    input: new Map<ts.Type, Map<ts.Type, string[]>>(),
    output: new Map<ts.Type, Map<ts.Type, string[]>>(),
  };
  /** The current type parameter that stands for each released one. */
  readonly #counterparts = new Map<ts.Type, ts.Type>();
  #depth = 0;

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker;
  }

  compare(before: ts.Type, after: ts.Type, flow: Flow): string[] {
    if (before === after || this.#counterparts.get(before) === after || this.#depth > MAX_DEPTH) return [];
    const known = this.#known[flow].get(before) ?? new Map<ts.Type, string[]>();
    this.#known[flow].set(before, known);
    let breaks = known.get(after);
    if (breaks !== undefined) return breaks;
    // A recursive type counts as compatible while its own comparison runs.
    known.set(after, []);
    this.#depth++;
    breaks =
      before.isUnion() || after.isUnion() ? this.#unions(before, after, flow) : this.#single(before, after, flow);
    this.#depth--;
    known.set(after, breaks);
    return breaks;
  }

  /** Pairs type parameters by position, and compares their constraints and defaults. */
  typeParameters(before: readonly ts.TypeParameter[], after: readonly ts.TypeParameter[], flow: Flow): string[] {
    if (after.length < before.length) return [': lost a type parameter'];
    const unknown = this.#checker.getUnknownType();
    return after.flatMap((now, at) => {
      const old = before[at];
      const neededDefault = old === undefined || old.getDefault() !== undefined;
      if (neededDefault && now.getDefault() === undefined) return [`<${at + 1}>: is a new required type argument`];
      if (old === undefined) return [];
      this.#counterparts.set(old, now);
      const breaks = this.compare(old.getConstraint() ?? unknown, now.getConstraint() ?? unknown, reverse(flow));
      return within(`<${at + 1}>`, breaks);
    });
  }

  #unions(before: ts.Type, after: ts.Type, flow: Flow): string[] {
    const [olds, nows] = [alternativesOf(before), alternativesOf(after)];
    const pair = (old: ts.Type, now: ts.Type) => ({ breaks: this.compare(old, now, flow), old, now });
    const unmatched = (pairs: ReturnType<typeof pair>[], fallback: string): string[] => {
      if (pairs.some(({ breaks }) => breaks.length === 0)) return [];
      const namesakes = pairs.filter(({ old, now }) => hasMembers(old) && nameOf(old) === nameOf(now));
      return closest(namesakes.map(({ breaks }) => breaks)) ?? [fallback];
    };
    // Programs also name a result's alternatives, in comparisons. Only an alternative such as `undefined` may be lost.
    const needed = flow === 'input' ? olds : olds.filter((old) => old.isLiteral() || hasMembers(old));
    const lost = needed.flatMap((old) =>
      unmatched(
        nows.map((now) => pair(old, now)),
        `: lost ${this.#show(old)}`,
      ),
    );
    if (flow === 'input') return lost;
    // Lists of reasons and codes are open: a release may add to them.
    const open = olds.filter((old) => old.isStringLiteral()).length > 1;
    const gained = nows
      .filter((now) => !(open && now.isStringLiteral()))
      .flatMap((now) =>
        unmatched(
          olds.map((old) => pair(old, now)),
          `: may now be ${this.#show(now)}`,
        ),
      );
    return [...new Set([...lost, ...gained])];
  }

  #single(before: ts.Type, after: ts.Type, flow: Flow): string[] {
    const checker = this.#checker;
    const changed = () => [`: was ${this.#show(before)}, is ${this.#show(after)}`];
    if (hasMembers(before) && hasMembers(after)) {
      const isList = (type: ts.Type): boolean => checker.isArrayType(type) || checker.isTupleType(type);
      if (isList(before) && isList(after)) return this.#lists(before, after, flow) ?? changed();
      if (!isExternalType(before) || !isExternalType(after)) return this.#objects(before, after, flow);
      if (targetOf(before) !== undefined && targetOf(before) === targetOf(after))
        return this.#arguments(before, after, flow);
    }
    if (before.flags & after.flags & ts.TypeFlags.Conditional)
      return this.#isSameConditional(before as ts.ConditionalType, after as ts.ConditionalType) ? [] : changed();
    if (flow === 'output' && before.flags & ts.TypeFlags.Void) return [];
    const [source, target] = flow === 'output' ? [after, before] : [before, after];
    return checker.isTypeAssignableTo(source, target) ? [] : changed();
  }

  /**
   * The compiler rejects two identical copies of a conditional type. Even a wider condition gives some program another
   * branch, so every part must be compatible in both directions.
   */
  #isSameConditional(before: ts.ConditionalType, after: ts.ConditionalType): boolean {
    const variablesOf = ({ root }: ts.ConditionalType): ts.Type[] => [
      ...(root.outerTypeParameters ?? []),
      ...(root.inferTypeParameters ?? []),
    ];
    const partsOf = ({ checkType, extendsType, aliasTypeArguments = [], root }: ts.ConditionalType): ts.Type[] => [
      checkType,
      extendsType,
      ...[root.node.trueType, root.node.falseType].map((node) => this.#checker.getTypeFromTypeNode(node)),
      ...aliasTypeArguments,
    ];
    const variables = variablesOf(after);
    for (const [at, old] of variablesOf(before).entries()) this.#counterparts.set(old, variables[at] ?? old);
    const parts = partsOf(after);
    return partsOf(before).every((old, at) => {
      const now = parts[at];
      return (
        now !== undefined && [...this.compare(old, now, 'output'), ...this.compare(old, now, 'input')].length === 0
      );
    });
  }

  /** Undefined when the two lists have different forms. */
  #lists(before: ts.Type, after: ts.Type, flow: Flow): string[] | undefined {
    const checker = this.#checker;
    const [source, target] = flow === 'output' ? [after, before] : [before, after];
    if (target.getProperty('push') !== undefined && source.getProperty('push') === undefined) return undefined;
    const elements = (type: ts.Type): ts.Type => type.getNumberIndexType() ?? checker.getNeverType();
    const isNameList = flow === 'output' && alternativesOf(elements(before)).every((type) => type.isStringLiteral());
    if (isNameList || !checker.isTupleType(target))
      return within('[]', this.compare(elements(before), elements(after), flow));
    const form = (type: ts.Type): string => String((targetOf(type) as Partial<ts.TupleType>).elementFlags);
    return form(before) === form(after) ? this.#arguments(before, after, flow) : undefined;
  }

  /** The API's containers (promises, generators, tuples) are covariant in their type arguments. */
  #arguments(before: ts.Type, after: ts.Type, flow: Flow): string[] {
    const nows = this.#checker.getTypeArguments(after as ts.TypeReference);
    const count = (targetOf(before) as ts.GenericType).typeParameters?.length;
    const olds = this.#checker.getTypeArguments(before as ts.TypeReference).slice(0, count);
    return olds.flatMap((old, at) => this.compare(old, nows[at] ?? old, flow));
  }

  #objects(before: ts.Type, after: ts.Type, given: Flow): string[] {
    const checker = this.#checker;
    const [olds, nows] = [membersOf(checker, before), membersOf(checker, after)];
    // A program can only pass on a branded value that it got from the package.
    const flow = olds.has(BRAND) || RESULTS_PASSED_BACK.has(nameOf(before) ?? '') ? 'output' : given;
    olds.delete(BRAND);
    const breaks = [...olds].flatMap(([key, old]) => within(`.${key}`, this.#member(old, nows.get(key), flow)));
    if (flow === 'input')
      for (const [key, now] of nows)
        if (!olds.has(key) && !isOptional(now)) breaks.push(`.${key}: is new and required`);
    for (const { keyType, type } of checker.getIndexInfosOfType(before)) {
      const now = checker.getIndexInfosOfType(after).find((info) => info.keyType === keyType);
      breaks.push(...within('[]', now === undefined ? [': is gone'] : this.compare(type, now.type, flow)));
    }
    for (const part of before.isIntersection() ? before.types.filter((type) => type.isTypeParameter()) : [])
      if (!after.isIntersection() || !after.types.some((now) => this.#counterparts.get(part) === now))
        breaks.push(`: is no longer a ${this.#show(part)}`);
    const constructors = (type: ts.Type) => type.getConstructSignatures().filter((each) => accessOf(each) > 0);
    return [
      ...breaks,
      ...this.#overloads(before.getCallSignatures(), after.getCallSignatures(), flow),
      ...within('.constructor', this.#overloads(constructors(before), constructors(after), flow)),
    ];
  }

  #member(before: ts.Symbol, after: ts.Symbol | undefined, flow: Flow): string[] {
    if (after === undefined) return [': is gone'];
    const isProtected = ({ valueDeclaration }: ts.Symbol) => hasModifier(valueDeclaration, ts.ModifierFlags.Protected);
    if (isProtected(after) && !isProtected(before)) return [': is now protected'];
    if (flow === 'input' && isOptional(before) && !isOptional(after)) return [': is now required'];
    if (flow === 'output' && !isOptional(before) && isOptional(after)) return [': is now optional'];
    const isField = (before.flags & ts.SymbolFlags.Method) === 0;
    if (flow === 'output' && isField && !isReadonly(before) && isReadonly(after)) return [': is now readonly'];
    return this.compare(this.#checker.getTypeOfSymbol(before), this.#checker.getTypeOfSymbol(after), flow);
  }

  /** Each overload that the caller may use needs one on the called side that serves it. */
  #overloads(before: readonly ts.Signature[], after: readonly ts.Signature[], flow: Flow): string[] {
    if ((before.length === 0) !== (after.length === 0) && (after.length === 0 || flow === 'input'))
      return [after.length === 0 ? ': can no longer be called' : ': must now be callable'];
    const candidates =
      flow === 'output'
        ? before.map((old) => after.map((now) => this.#signature(old, now, flow)))
        : after.map((now) => before.map((old) => this.#signature(old, now, flow)));
    return candidates.flatMap((results) => closest(results) ?? []);
  }

  #signature(before: ts.Signature, after: ts.Signature, flow: Flow): string[] {
    const checker = this.#checker;
    const breaks = this.typeParameters(before.getTypeParameters() ?? [], after.getTypeParameters() ?? [], flow);
    if (accessOf(after) < accessOf(before)) breaks.push(': is no longer public');
    const [olds, nows] = [parametersOf(checker, before), parametersOf(checker, after)];
    for (const [at, old] of olds.entries()) {
      const now = nows[at];
      const found = now?.rest === old.rest ? this.compare(old.type, now.type, reverse(flow)) : [': is gone'];
      breaks.push(...within(`(${old.name})`, found));
    }
    // A program's own function may ignore further arguments.
    if (flow === 'output')
      for (const [at, now] of nows.entries())
        if (now.required && olds[at]?.required !== true) breaks.push(`(${now.name}): is now required`);
    const [guard, newGuard] = [before, after].map((each) => checker.getTypePredicateOfSignature(each)?.type);
    if (guard !== undefined)
      breaks.push(...(newGuard === undefined ? [': is no longer a type guard'] : this.compare(guard, newGuard, flow)));
    return [...breaks, ...within('()', this.compare(before.getReturnType(), after.getReturnType(), flow))];
  }

  #show(type: ts.Type): string {
    return this.#checker.typeToString(type);
  }
}

/** The candidate with the fewest breaks. */
function closest(candidates: readonly string[][]): string[] | undefined {
  return candidates.toSorted((a, b) => a.length - b.length)[0];
}

function reverse(flow: Flow): Flow {
  return flow === 'input' ? 'output' : 'input';
}

function within(path: string, breaks: readonly string[]): string[] {
  return breaks.map((text) => path + text);
}
