/** Converts values as people write them into the types of the settings. A malformed value is left for the schema. */
import { DURATION_FORM, parseDuration, parseSize, SIZE_FORM } from '../../base/units.js';
import { NO_HTTP, type NodeConfig } from './types.js';

/** Selects how a string is converted. A `choice` is one of a few words, in any letter case. */
export type Kind =
  | 'text'
  | 'path'
  | 'choice'
  | 'optionalAddress'
  | 'integer'
  | 'duration'
  | 'size'
  | 'boolean'
  | 'members'
  | 'quotas'
  | 'hosts'
  | 'texts';

/** The parser of the kinds that have a unit, and their description for error messages. */
export const UNITS: Partial<
  Record<Kind, { readonly parse: (text: string) => number | undefined; readonly form: string }>
> = {
  duration: { parse: parseDuration, form: DURATION_FORM },
  size: { parse: parseSize, form: SIZE_FORM },
};

/** The spellings of a boolean, in lower case. */
export const BOOLEANS: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1'].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
]);

/** Converts a value from the file, a variable or a flag. */
export function parseSetting(kind: Kind, value: unknown): unknown {
  if (kind === 'members') return listOf(value, member);
  if (kind === 'quotas') return typeof value === 'string' && wordOf(value) === 'none' ? [] : listOf(value, quota);
  if (kind === 'hosts') return typeof value === 'string' && wordOf(value) === 'none' ? [] : listOf(value, host);
  if (kind === 'texts')
    return typeof value === 'string' && wordOf(value) === 'none' ? [] : listOf(value, (item) => item);
  if (typeof value !== 'string') return value;
  switch (kind) {
    case 'text':
    case 'path':
      return value;
    case 'choice':
      return wordOf(value);
    case 'optionalAddress':
      return wordOf(value) === NO_HTTP ? NO_HTTP : value;
    case 'integer':
    case 'duration':
    case 'size':
      return /^-?\d+$/.test(value.trim()) ? Number(value) : (UNITS[kind]?.parse(value) ?? value);
    case 'boolean':
      return BOOLEANS.get(wordOf(value)) ?? value;
  }
}

/** Formats members as {@link parseSetting} reads them. */
export function formatMembers(members: NodeConfig['members']): string {
  return members.map(({ nodeId, peerAddress }) => `${nodeId}=${peerAddress}`).join(',');
}

/** Formats quotas as {@link parseSetting} reads them. The text is empty for none. */
export function formatQuotas(quotas: NodeConfig['prefixQuotas']): string {
  return quotas.map(({ prefix, leases, waiters }) => `${prefix}=${leases}/${waiters}`).join(',');
}

function wordOf(text: string): string {
  return text.trim().toLowerCase();
}

function listOf(value: unknown, convert: (item: unknown) => unknown): unknown {
  const items = typeof value === 'string' ? value.trim().replace(/,$/, '').split(',') : value;
  return Array.isArray(items) ? items.map(convert) : items;
}

function host(item: unknown): unknown {
  return typeof item === 'string' ? wordOf(item).replace(/\.$/, '') : item;
}

function member(item: unknown): unknown {
  if (typeof item !== 'string') return item;
  const at = item.indexOf('=');
  return at < 0 ? item.trim() : { nodeId: item.slice(0, at).trim(), peerAddress: item.slice(at + 1).trim() };
}

function quota(item: unknown): unknown {
  if (typeof item === 'string') {
    // A prefix may itself contain = and /, so the numbers follow the last occurrences.
    const [, prefix, leases, waiters] = /^(.*)=(\d+)\/(\d+)$/.exec(item.trim()) ?? [];
    return prefix === undefined ? item : { prefix, leases: Number(leases), waiters: Number(waiters) };
  }
  if (typeof item !== 'object' || item === null || Array.isArray(item)) return item;
  return Object.fromEntries(
    Object.entries(item).map(([key, part]) => [key, key === 'prefix' ? part : parseSetting('integer', part)]),
  );
}
