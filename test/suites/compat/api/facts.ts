/**
 * A fact is one line that states something a program can rely on, such as `get: lease.token is string`. A build is
 * compatible with a release when it shows every fact of that release. Additions only produce more facts.
 */
import { type Draft, removals } from '../../records/record.js';

/** Observes one public surface of the built package in `root`. */
export type Surface = (root: string) => Promise<string[]>;

/** The facts of a release that the current build no longer shows. */
export function lostFacts(released: readonly string[], current: readonly string[]): string[] {
  const shown = new Set(current);
  return released.filter((fact) => !shown.has(fact));
}

/** The facts of a surface in the releases, in the record of the main branch, and in the working tree. */
type Generations = Readonly<Record<'released' | 'recorded' | 'current', readonly string[]>>;

/** Drafts the record of the main branch, which has the facts that no release has. */
export function draftFacts(file: string, { released, recorded, current }: Generations): Draft {
  const unreleased = lostFacts([...new Set(current)], released).sort();
  return {
    file,
    text: unreleased.map((fact) => `${fact}\n`).join(''),
    objections: removals(lostFacts(released, current)),
    changes: [
      ...lostFacts(unreleased, recorded).map((fact) => `added: ${fact}`),
      ...lostFacts(recorded, current).map((fact) => `taken back: ${fact}`),
    ],
  };
}

/**
 * The JSON type of every field, and the values of the fields whose paths match `fixed`. Array elements share the path
 * `[]`. All types of one path share one fact, so a field that becomes null in some elements counts as changed.
 */
export function jsonFacts(documents: readonly unknown[], fixed?: RegExp): string[] {
  const types = new Map<string, Set<string>>();
  const values = new Set<string>();
  const visit = (value: unknown, path: string): void => {
    const type = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value;
    types.set(path, (types.get(path) ?? new Set<string>()).add(type));
    if (Array.isArray(value)) for (const element of value) visit(element, `${path}[]`);
    else if (typeof value === 'object' && value !== null)
      for (const [key, field] of Object.entries(value)) visit(field, `${path}.${key}`);
    else if (value !== null && fixed?.test(path) === true) values.add(`${path} = ${JSON.stringify(value)}`);
  };
  for (const document of documents) visit(document, '$');
  return [...[...types].map(([path, found]) => `${path} is ${[...found].sort().join(' or ')}`), ...values];
}

/** Labels whose values are a fixed vocabulary that queries select by. */
const ENUMERATED_LABELS = new Set(['role', 'reason', 'port', 'file']);

/** The type, series and labels of every metric in a Prometheus text page. */
export function metricFacts(page: string): string[] {
  const facts = new Set<string>();
  for (const [, name = '', type = ''] of page.matchAll(/^# TYPE (\S+) (\S+)/gm))
    facts.add(`metric ${name} is a ${type}`);
  for (const [, name = '', labels = ''] of page.matchAll(/^(\w+)(?:\{(.*)\})? \S+/gm)) {
    facts.add(`series ${name} is served`);
    for (const [, label = '', value = ''] of labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g))
      facts.add(`series ${name} has label ${label}${ENUMERATED_LABELS.has(label) ? `=${value}` : ''}`);
  }
  return [...facts];
}

/** A function or procedure in a database's catalogue. */
export interface Routine {
  /** Includes the kind: `function fencing.advance`. */
  readonly name: string;
  /** In call order. `declaration` holds the mode, name and type. */
  readonly parameters: readonly { readonly declaration: string; readonly fallback: string | null }[];
  /** The result type, or one declaration for each result column. */
  readonly results: readonly string[];
}

/** A new parameter with a default keeps these facts. A new required one loses a `takes N arguments` fact. */
export function routineFacts({ name, parameters, results }: Routine): string[] {
  const required = parameters.filter(({ fallback }) => fallback === null).length;
  return [
    ...Array.from({ length: parameters.length - required + 1 }, (_, more) => `takes ${required + more} arguments`),
    ...parameters.flatMap(({ declaration, fallback }, at) => [
      `argument ${at + 1} is ${declaration}`,
      ...(fallback === null ? [] : [`argument ${at + 1} defaults to ${fallback}`]),
    ]),
    ...results.map((result, at) => `result ${at + 1} is ${result}`),
  ].map((fact) => `${name}: ${fact}`);
}
