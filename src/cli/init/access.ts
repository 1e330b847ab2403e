/** Adds clients to the nodes' access files, and keeps the operator's entries and comments. */
import { isDeepStrictEqual } from 'node:util';
import { isSeq, parseDocument } from 'yaml';
import { listsTokenName, parsePolicy } from '../../node/access/parse.js';
import type { Changes } from '../cert/changes.js';
import type { Plan } from './plan.js';

const EMPTY =
  '# The roles of the clients. Every node needs the same rules, and loads a change within a second.\nprincipals:\n';

/** An entry of `principals`. */
export interface Principal {
  readonly name: string;
  readonly tokenHashes: readonly string[];
}

/** Returns the problems. A new node gets the file of the first node. */
export function writeAccess(changes: Changes, { before, after }: Plan, added: readonly Principal[]): string[] {
  const problems: string[] = [];
  let first: { readonly path: string; readonly text: string; readonly policy: object } | undefined;
  for (const { name } of after.nodes) {
    const file = `${name}/access.yaml`;
    const path = changes.path(file);
    const stored = changes.read(file) ?? (before === undefined && first === undefined ? EMPTY : undefined);
    if (stored === undefined) {
      if (first !== undefined) changes.write(file, first.text);
      continue;
    }
    const current = parsePolicy(path, Buffer.from(stored));
    const text = 'policy' in current && added.length > 0 ? withPrincipals(stored, added) : stored;
    const parsed = parsePolicy(path, Buffer.from(text));
    const listed = added.find((each) => listsTokenName(current, each.name));
    if (listed !== undefined)
      problems.push(`${path} already lists ${listed.name}: remove that entry, or choose another name`);
    else if ('problems' in parsed) problems.push(...parsed.problems);
    else {
      if (text !== stored) changes.write(file, text);
      if (first === undefined) changes.warnings.push(...parsed.warnings);
      first ??= { path, text, policy: parsed.policy };
      if (!isDeepStrictEqual(parsed.policy, first.policy))
        changes.warnings.push(
          `${path} and ${first.path} have different rules: copy the right file to every node's folder`,
        );
    }
  }
  return problems;
}

function withPrincipals(text: string, added: readonly Principal[]): string {
  const document = parseDocument(text);
  const principals = document.get('principals');
  if (isSeq(principals)) principals.items.push(...added.map((each) => document.createNode(each)));
  else document.set('principals', document.createNode(added));
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
