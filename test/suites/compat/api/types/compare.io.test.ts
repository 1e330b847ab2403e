/** The type comparison on small pairs of declarations: what it must report and what it must allow. */
import { join } from 'node:path';
import type ts from 'typescript';
import { beforeAll, describe, expect, it } from 'vitest';
import { TEST_LIMIT_MS } from '../baselines.js';
import { typeBreaks } from './compare.js';
import { createProgram } from './program.js';

const RELEASED = `
  declare const BRAND: unique symbol;
  export interface Options { readonly endpoints: readonly string[]; readonly ttlMs?: number; readonly mode?: 'a' | 'b' }
  export interface Lease { readonly token: bigint; readonly hint?: string; readonly reason: 'expired' | 'released'; label: string }
  export interface Pool { query(text: string): Promise<{ rows: number }> }
  export interface Tx { readonly [BRAND]: true; commit(): void }
  export type Outcome<T> = { status: 'applied'; value: T } | { status: 'stale' };
  export type Unused = { count: number };
  export type Handle<Db> = Db extends { begin(): infer H } ? H : Db extends { start: infer S } ? S : null;
  export declare class Client {
    #private;
    constructor(options: Options);
    acquire(domain: string | URL, waitMs?: number): Promise<Lease>;
    list(): AsyncGenerator<Lease[]>;
    run<T, U>(work: (tx: Tx, attempt: number) => T, other: U): Outcome<T>;
    find(name: string): Lease | undefined;
    [Symbol.iterator](): Iterator<string>;
  }
  interface URL { href: string }
  export declare function guard(pool: Pool): void;
  export declare function enqueue(tx: Tx, pair: readonly [string, number]): void;
  export declare const NAMES: readonly ['first', 'second'];
  export {};`;

/** A description, a text of the released declarations, its replacement, and a part of the report. */
const BREAKS: readonly (readonly [string, string, string, string])[] = [
  ['a removed function', 'export declare function guard', 'declare function guard', 'guard: is no longer exported'],
  ['a removed type export', 'export type Unused', 'type Unused', 'Unused: is no longer exported'],
  ['a retyped type that no function uses', 'count: number', 'count: string', 'Unused.count: was number'],
  ['a removed method', 'find(name: string): Lease | undefined;', '', 'find: is gone'],
  ['a method made private', 'find(name', 'private find(name', 'find: is gone'],
  ['a removed symbol method', '[Symbol.iterator]()', 'names()', '[Symbol.iterator]: is gone'],
  ['a constructor made private', 'constructor(', 'private constructor(', 'can no longer be called'],
  ['a retyped result field', 'token: bigint', 'token: number', 'token: was bigint'],
  ['a result field made optional', 'token: bigint', 'token?: bigint', 'token: is now optional'],
  ['a result field made readonly', 'label:', 'readonly label:', 'label: is now readonly'],
  ['a removed optional result field', 'readonly hint?: string;', '', 'hint: is gone'],
  ['a result that may be missing', 'Promise<Lease>', 'Promise<Lease | undefined>', 'may now be undefined'],
  ['a result list made readonly', 'Lease[]', 'readonly Lease[]', 'list(): was Lease[]'],
  ['a renamed reason', "'expired'", "'timed_out'", 'lost "expired"'],
  ['a new variant of a result', "{ status: 'stale' }", "{ status: 'stale' } | { status: 'busy' }", 'run()'],
  ['a removed optional option', 'readonly ttlMs?: number;', '', 'ttlMs: is gone'],
  ['an option made required', 'ttlMs?:', 'ttlMs:', 'ttlMs: is now required'],
  ['a new required option', 'readonly ttlMs?', 'user: string; readonly ttlMs?', 'user: is new and required'],
  ['a removed value of an option', "'a' | 'b'", "'a'", 'lost "b"'],
  ['a list option that must be mutable', 'readonly string[]', 'string[]', 'endpoints: was readonly string[]'],
  ['a narrowed method parameter', 'string | URL', 'string', 'acquire(domain): lost URL'],
  ['a new required argument', 'find(name: string', 'find(name: string, at: number', '(at): is now required'],
  ['a removed optional argument', ', waitMs?: number', '', '(waitMs): is gone'],
  ['a reordered tuple', '[string, number]', '[number, string]', 'enqueue(pair)'],
  ['a new method that programs must implement', 'Pool {', 'Pool { end(): void;', 'end: is new and required'],
  ['a wider argument for their method', 'text: string', 'text: string | null', 'may now be null'],
  ['a new field in the result of their method', 'rows: number', 'rows: number; ms: number', 'ms: is new and required'],
  ['a brand on a type that programs implement', 'Pool {', 'Pool { [BRAND]: true;', '[brand]: is new and required'],
  ['a removed callback argument', ', attempt: number', '', '(attempt): is gone'],
  ['a removed member of a branded type', 'commit(): void', '', 'commit: is gone'],
  ['another type parameter in the result', 'U): Outcome<T>', 'U): Outcome<U>', 'value: was T, is U'],
  ['a new constraint', 'run<T, U>', 'run<T extends object, U>', 'run<1>'],
  ['a narrower condition', '{ begin(): infer H }', '{ begin(): infer H; end(): void }', 'Handle'],
  ['a wider condition', '{ start: infer S }', '{ start?: infer S }', 'Handle'],
  ['another result of a condition', '? H :', '? H[] :', 'Handle'],
  ['another result if no condition holds', 'S : null', 'S : string', 'Handle'],
  ['a removed name in a constant list', "'first', 'second'", "'first'", 'lost "second"'],
];

const ADDITIONS: readonly (readonly [string, string, string])[] = [
  ['no change', 'export {};', 'export {};'],
  ['a new export', 'export {};', 'export declare function more(): void; export {};'],
  ['a new optional option', 'readonly ttlMs?', 'user?: string; readonly ttlMs?'],
  ['a wider option that is now optional', 'endpoints: readonly string[]', 'endpoints?: string | readonly string[]'],
  ['optional options', 'options: Options', 'options?: Options'],
  ['a new result field', 'readonly token', 'readonly holder: string; readonly token'],
  ['a new reason', "'expired'", "'expired' | 'revoked'"],
  ['a new method', '#private;', '#private; close(): void;'],
  ['another private member', '#private;', 'private state;'],
  ['a new overload', 'find(name', 'find(id: number): string; find(name'],
  ['a new optional argument', 'find(name: string', 'find(name: string, at?: number'],
  ['a result that is always there', 'Lease | undefined', 'Lease'],
  ['a result instead of void', 'Pool): void', 'Pool): number'],
  ['a new callback argument', 'attempt: number', 'attempt: number, last: boolean'],
  ['a new optional method for programs to implement', 'Pool {', 'Pool { end?(): void;'],
  ['a new method of a branded type that programs pass back', 'commit(): void', 'commit(): void; abort(): void'],
  ['a renamed brand', 'BRAND', 'MARK'],
  ['renamed type parameters', "<T> = { status: 'applied'; value: T }", "<V> = { status: 'applied'; value: V }"],
  ['a new name in a constant list', "'first', ", "'first', 'between', "],
];

const pathOf = (name: string): string => join(import.meta.dirname, 'virtual', `${name.replace(/\W/g, '-')}.d.ts`);
const files = new Map([
  [pathOf('released'), RELEASED],
  ...[...BREAKS, ...ADDITIONS].map(
    ([name, text, replacement]) => [pathOf(name), RELEASED.replaceAll(text, replacement)] as const,
  ),
]);

let program: ts.Program;
beforeAll(() => {
  program = createProgram([...files.keys()], files, { types: [] });
}, TEST_LIMIT_MS);

function breaksAfter(name: string, text: string): string[] {
  expect(RELEASED).toContain(text);
  return typeBreaks(program, [{ name: 'sample', before: pathOf('released'), after: pathOf(name) }]);
}

describe('the comparison of declarations', { timeout: TEST_LIMIT_MS }, () => {
  it.each(BREAKS)('reports %s', (name, text, _replacement, report) => {
    expect(breaksAfter(name, text).join('\n')).toContain(report);
  });

  it.each(ADDITIONS)('allows %s', (name, text) => {
    expect(breaksAfter(name, text)).toEqual([]);
  });

  it('rejects declarations with an unresolved import', () => {
    const path = pathOf('unresolved');
    const broken = createProgram([path], new Map([[path, "export { Lease } from './gone.js';"]]), { types: [] });
    expect(() => typeBreaks(broken, [{ name: 'sample', before: path, after: path }])).toThrow('do not compile');
  });
});
