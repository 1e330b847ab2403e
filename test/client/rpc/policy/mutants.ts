/** Builds every copy of the connection policy that lacks one statement, condition, filter, bound or error code. */
import { readFileSync } from 'node:fs';
import { compileFunction } from 'node:vm';
import { parseAst, transformWithOxc } from 'vite';
import * as times from '../../../../src/base/protocol-times.js';
import type { PolicyClass } from './trace.js';

const SOURCE = 'src/client/rpc/connection-policy.ts';

export interface PolicyMutant {
  /** Names the method, and the code that the mutant lacks. */
  readonly name: string;
  readonly Policy: PolicyClass;
}

/** The fields of a syntax node that the mutations read. */
interface Node {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly key?: { readonly name: string };
  readonly operator?: string;
  readonly test?: Node;
  readonly left?: Node;
  readonly right?: Node;
  readonly callee?: Node;
  readonly arguments?: readonly Node[];
  readonly elements?: readonly Node[];
}

interface Edit {
  readonly target: Node;
  readonly replacement: string;
  readonly description: string;
}

export async function policyMutants(): Promise<PolicyMutant[]> {
  const compiled = await transformWithOxc(readFileSync(SOURCE, 'utf8'), SOURCE);
  const code = compiled.code
    .replace(/import (\{[^}]*\}) from [^;]*;/, (_, names: string) => `const ${names.replaceAll(' as ', ': ')} = times;`)
    .replaceAll(/^export /gm, '');
  const mutants: PolicyMutant[] = [];
  const visit = (node: Node, method: string): void => {
    const inside = node.type === 'MethodDefinition' ? (node.key?.name ?? method) : method;
    for (const { target, replacement, description } of editsOf(node, code)) {
      const mutated = `${code.slice(0, target.start)}${replacement}${code.slice(target.end)}; return ConnectionPolicy;`;
      const Policy = (compileFunction(mutated, ['times']) as (given: object) => PolicyClass)(times);
      mutants.push({ name: `${inside}: ${description.replaceAll(/this\.#|endpoint\./g, '')}`, Policy });
    }
    for (const child of Object.values(node).flat() as unknown[]) if (isNode(child)) visit(child, inside);
  };
  visit(parseAst(code), 'policy');
  return mutants;
}

function isNode(value: unknown): value is Node {
  return typeof value === 'object' && value !== null && 'type' in value;
}

function editsOf(node: Node, code: string): Edit[] {
  const textOf = ({ start, end }: Node): string => code.slice(start, end).replaceAll(/\s+/g, ' ').replace(/;$/, '');
  const keepEach = (parts: readonly (Node | undefined)[]): Edit[] => {
    const [first, second] = parts;
    if (first === undefined || second === undefined) return [];
    return [
      { target: node, replacement: `(${textOf(first)})`, description: `needs ${textOf(second)}` },
      { target: node, replacement: `(${textOf(second)})`, description: `needs ${textOf(first)}` },
    ];
  };
  const { type, test, callee } = node;
  if (type === 'ExpressionStatement') return [{ target: node, replacement: ';', description: `needs ${textOf(node)}` }];
  if (type === 'LogicalExpression' && node.operator !== '??') return keepEach([node.left, node.right]);
  if (callee !== undefined) {
    const given = node.arguments ?? [];
    if (/^Math\.(min|max)$/.test(textOf(callee))) {
      return given.map((dropped) => {
        const others = given.filter((each) => each !== dropped).map(textOf);
        return {
          target: node,
          replacement: `${textOf(callee)}(${others.join()})`,
          description: `needs ${textOf(dropped)}`,
        };
      });
    }
    if (textOf(callee).endsWith('.filter'))
      return given.map((target) => ({ target, replacement: '() => true', description: `needs ${textOf(target)}` }));
  }
  if (test !== undefined && type !== 'ForStatement') {
    return ['true', 'false'].map((replacement) => {
      return { target: test, replacement, description: `${textOf(test)} is not always ${replacement}` };
    });
  }
  const codes = (node.elements ?? []).filter((element) => element.type === 'Literal');
  return codes.map((target) => ({ target, replacement: '"none"', description: `needs ${textOf(target)}` }));
}

/** No trace can fail these mutants, because they behave like the policy. */
export const EQUIVALENT: readonly string[] = [
  // No action depends on this field. The transports read it to word their errors.
  'heard: needs hasMetNode = true',
  // The bound on the exponent prevents an overflow in other languages.
  'failed: needs 10',
  'endpoint: endpoint === undefined is not always false',
];
