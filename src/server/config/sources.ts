/** Merges the file, the `FENCEPOST_*` variables and the flags. Later sources override earlier ones, setting by setting. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { distance } from 'fastest-levenshtein';
import { environmentName, FIELDS, flagName, SPELLINGS } from './fields.js';
import { readConfigFile, type ValuePath } from './file.js';
import { REMOVED_SETTINGS } from './removed-settings.js';
import type { NodeConfig } from './types.js';

/** The names that a variable or a flag may have. Those of removed settings are read in order to reject them. */
export const KNOWN_KEYS: readonly string[] = [...SPELLINGS.keys(), ...REMOVED_SETTINGS.keys()];

/** Where a configuration comes from. */
export interface ConfigSources {
  /** Path of the YAML or JSON file; undefined for none. */
  readonly file: string | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The flag values by the {@link KNOWN_KEYS}; `true` for a flag that was given without a value. */
  readonly flags: Readonly<Partial<Record<string, string | boolean>>>;
  /** Problems that the command-line parser found. They are reported together with the others. */
  readonly usageProblems?: readonly string[];
}

/** A value before validation. */
export interface RawValue {
  /** The setting's name as it was written, such as `heartbeat` or `heartbeatMs`. */
  readonly key: string;
  readonly value: unknown;
  readonly source: 'file' | 'environment' | 'flag';
  /** Returns the variable, the flag, or `file:line:column` of a part of the value. */
  readonly locate: (path: ValuePath) => string;
}

/** The problems prevent a start; the warnings do not. */
export interface Findings {
  readonly problems: string[];
  readonly warnings: string[];
}

/** The effective raw values. */
export interface Merged {
  readonly given: Partial<Record<keyof NodeConfig, RawValue>>;
  /** False if the file is unusable. Missing settings are then not reported, as the file may have them. */
  readonly complete: boolean;
}

/** Reads all sources. */
export function mergeSources(sources: ConfigSources, findings: Findings): Merged {
  const file = fromFile(sources, findings);
  const named = (source: RawValue['source'], key: string, origin: string, value: unknown): RawValue[] =>
    value === undefined ? [] : [{ key, value, source, locate: () => origin }];
  const variables = KNOWN_KEYS.flatMap((key) =>
    named('environment', key, environmentName(key), sources.environment[environmentName(key)]),
  );
  const flags = KNOWN_KEYS.flatMap((key) => named('flag', key, flagName(key), sources.flags[key]));
  const given: Merged['given'] = {};
  for (const raw of [...(file ?? []), ...variables, ...flags]) add(raw, given, findings);
  return { given, complete: file !== undefined };
}

/** Whether a variable is empty, or a key in the file has no value. Templates produce both for "not set". */
export function isBlank({ source, value }: RawValue): boolean {
  return value === null || (source === 'environment' && typeof value === 'string' && value.trim() === '');
}

function add(raw: RawValue, given: Merged['given'], { problems }: Findings): void {
  const name = SPELLINGS.get(raw.key);
  if (name === undefined) {
    problems.push(`${raw.locate([])}: ${unknownSetting(raw.key)}`);
    return;
  }
  if (isBlank(raw) && FIELDS[name].protective !== true) return;
  const earlier = given[name];
  // The file's parser reports a key that is repeated in the same spelling.
  if (earlier?.source === raw.source && earlier.key !== raw.key)
    problems.push(
      `${raw.locate([])}: ${name} is also set by ${earlier.locate([])}; ${raw.key} and ${earlier.key} are one setting, so remove one of them`,
    );
  given[name] = raw;
}

function fromFile({ file, environment }: ConfigSources, { problems }: Findings): RawValue[] | undefined {
  if (file === undefined) return [];
  const expanded = expandHome(file, environment['HOME']);
  const content = 'path' in expanded ? readConfigFile(expanded.path) : { problem: `${file} ${expanded.problem}` };
  if ('problem' in content) {
    problems.push(content.problem);
    return undefined;
  }
  problems.push(...content.repetitions);
  return content.entries.filter(({ key }) => key !== '$schema').map((entry) => ({ ...entry, source: 'file' }));
}

function unknownSetting(key: string): string {
  const remedy = REMOVED_SETTINGS.get(key);
  if (remedy !== undefined) return `${key} is no longer a setting: ${remedy}`;
  const typed = key.slice(0, 60);
  const letters = (text: string): string => text.toLowerCase().replace(/^fencepost|[-_]/g, '');
  const away = (name: string): number => distance(letters(typed), letters(name));
  const nearest = [...SPELLINGS.keys()].reduce((best, each) => (away(each) < away(best) ? each : best));
  const close = away(nearest) <= (typed.length > 5 ? 2 : 1);
  const shown = /^[\w$.-]+$/.test(typed) ? typed : JSON.stringify(typed);
  return `unknown setting ${shown}; ${close ? `did you mean ${nearest}?` : `the settings are ${Object.keys(FIELDS).join(', ')}`}`;
}

/** The path to use, possibly with a warning, or the reason why there is none. Both texts follow the setting's name. */
export type Expansion = { readonly path: string; readonly warning?: string } | { readonly problem: string };

/** At the start of a path, this stands for the folder of the configuration file. */
export const CONFIG_DIR = '${configDir}';

/** Replaces a leading {@link CONFIG_DIR} or `~` in the value of a setting. */
export function expandPath(path: string, { file, environment }: ConfigSources): Expansion {
  if (!`${path}/`.startsWith(`${CONFIG_DIR}/`) || existsSync(path)) return expandHome(path, environment['HOME']);
  if (file === undefined) return { problem: `begins with ${CONFIG_DIR}, but there is no file: give --config` };
  const config = expandHome(file, environment['HOME']);
  return 'path' in config ? { path: join(dirname(resolve(config.path)), path.slice(CONFIG_DIR.length)) } : config;
}

/**
 * Replaces a leading `~` with `home`, or with the user's home directory if `home` is unset. No shell does that for a
 * file, for a service's variables or for `--flag=~/x`.
 */
function expandHome(path: string, home: string | undefined): Expansion {
  if (!path.startsWith('~')) return { path };
  // Earlier releases took `~` literally. A node that moved to an empty directory would forget its votes and tokens.
  if (existsSync(path))
    return { path, warning: `means ${resolve(path)}, which exists, and not the home directory; write that path` };
  if (!/^~($|[/\\])/.test(path))
    return { problem: "cannot begin with another user's ~: write the full path, or begin it with ./" };
  try {
    return { path: join(home === undefined || home === '' ? homedir() : home, path.slice(1)) };
  } catch {
    return { problem: 'begins with ~, but this user has no home directory: write the full path' };
  }
}
