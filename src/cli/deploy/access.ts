/** Changes the clients in the nodes' access files, and keeps the operator's entries and comments. */
import { isDeepStrictEqual } from 'node:util';
import { isMap, isSeq, YAMLSeq } from 'yaml';
import {
  holderPrefixesOf,
  listsTokenName,
  MAX_PREFIXES,
  type ParsedPolicy,
  parsePolicy,
} from '../../server/credentials/access/parse.js';
import type { Changes } from '../cert/changes.js';
import type { ClientChanges } from './clients.js';
import { type Client, isOperator } from './deployment.js';
import { outboxPrefixes } from './outboxes.js';
import type { Plan } from './plan.js';
import { parseYaml } from './updates.js';

const EMPTY =
  '# The roles of the clients. Every node needs the same rules, and loads a change within a second.\nprincipals:\n';
const LAYOUT = { lineWidth: 0, flowCollectionPadding: false };

/** Returns the problems. Without `edits`, it only checks the files. A new node gets the file of the first old one. */
export function writeAccess(changes: Changes, { before, after, clients }: Plan, edits: boolean): string[] {
  const problems: string[] = [];
  const read = ({ name }: { name: string }): string | undefined => changes.read(`${name}/access.yaml`);
  const model = before === undefined ? EMPTY : before.nodes.map(read).find((text) => text !== undefined);
  const gainOutboxes = after.outboxes === true && before?.outboxes !== true ? (before?.clients ?? []) : [];
  let first: { readonly path: string; readonly policy: object } | undefined;
  for (const node of after.nodes) {
    const file = `${node.name}/access.yaml`;
    const path = changes.path(file);
    const stored = read(node) ?? model;
    if (stored === undefined) continue;
    const current = parsePolicy(path, Buffer.from(stored));
    const editable = edits && 'policy' in current;
    const text = editable ? edited(withOutboxes(stored, current, gainOutboxes, changes), clients) : stored;
    const parsed = parsePolicy(path, Buffer.from(text));
    const conflict = editable ? conflictIn(current, clients) : undefined;
    if (conflict !== undefined) problems.push(`${path} ${conflict}`);
    else if ('problems' in parsed) problems.push(...parsed.problems);
    else {
      if (text !== read(node)) changes.write(file, text);
      if (first === undefined) changes.warnings.push(...parsed.warnings);
      first ??= { path, policy: parsed.policy };
      if (!isDeepStrictEqual(parsed.policy, first.policy))
        changes.warnings.push(
          `${path} and ${first.path} have different rules: copy the right file to every node's folder`,
        );
    }
  }
  return problems;
}

/** A rotation must not readmit a client that an edit has revoked. */
function conflictIn(current: ParsedPolicy, { added, tokens }: ClientChanges): string | undefined {
  for (const name of tokens.keys()) {
    const isNew = added.some((client) => client.name === name);
    const isListed = listsTokenName(current, name);
    if (isNew && isListed) return `already lists ${name}: remove that entry, or choose another name`;
    if (!isNew && !isListed) return `no longer lists ${name}: run deploy revoke ${name}, and then add it again`;
  }
  return undefined;
}

function edited(text: string, { added, revoked, tokens, kept }: ClientChanges): string {
  if (revoked.length + tokens.size + kept.size === 0) return text;
  const document = parseYaml(text);
  const principals = listOf(document.get('principals'));
  document.set('principals', principals);
  for (const client of added) principals.add(document.createNode({ name: client.name, ...rolesOf(client) }));
  principals.items = principals.items.filter((entry) => !revoked.some(({ name }) => name === nameOf(entry)));
  for (const entry of principals.items.filter(isMap)) {
    const name = nameOf(entry);
    const hash = kept.get(name) ?? tokens.get(name)?.hash;
    if (hash === undefined) continue;
    const hashes = listOf(kept.has(name) ? undefined : entry.get('tokenHashes'));
    hashes.add(hash);
    entry.set('tokenHashes', hashes);
  }
  return document.toString(LAYOUT);
}

/** Goes by the prefixes that the file grants, because an edit may have taken some away. */
function withOutboxes(text: string, current: ParsedPolicy, clients: readonly Client[], { warnings }: Changes): string {
  const document = parseYaml(text);
  let isChanged = false;
  for (const entry of listOf(document.get('principals')).items.filter(isMap)) {
    const name = nameOf(entry);
    if (!clients.some((client) => client.name === name)) continue;
    const held = holderPrefixesOf(current, name);
    const lacking = outboxPrefixes(held);
    if (lacking.length === 0) continue;
    const holder = entry.get('holder');
    // An addition to a shared list would reach other principals too, and a copy would miss a later revocation in that list.
    const isOwnList = isSeq(holder) && holder.anchor === undefined;
    if (isOwnList && held.length + lacking.length <= MAX_PREFIXES) {
      for (const prefix of lacking) holder.add(prefix);
      isChanged = true;
      continue;
    }
    const reason = isOwnList ? `would exceed ${MAX_PREFIXES} prefixes` : 'has a YAML anchor or alias';
    const warning = `${name} got no prefix for outbox queues, because its holder list ${reason}; if it runs a queue, add outbox/QUEUE to that list in every access.yaml`;
    if (!warnings.includes(warning)) warnings.push(warning);
  }
  return isChanged ? document.toString(LAYOUT) : text;
}

/** A YAML list becomes null when its last item is deleted. */
function listOf(value: unknown): YAMLSeq {
  return isSeq(value) ? value : new YAMLSeq();
}

function nameOf(entry: unknown): string {
  const name = isMap(entry) ? entry.get('name', true) : undefined;
  return name?.source ?? name?.toString() ?? '';
}

function rolesOf(client: Client): object {
  if (isOperator(client)) return { operator: true };
  if (client.role === 'backup') return { backup: true };
  return { holder: [...client.prefixes, ...outboxPrefixes(client.prefixes)] };
}
