/**
 * Loads a node's configuration from a file, `FENCEPOST_*` variables and flags. All problems are reported together, so
 * that the operator can fix them in one pass.
 */
import { resolve } from 'node:path';
import { environmentName, type Field, FIELD_NAMES, FIELDS, flagName, unitlessName } from './fields.js';
import { checkRelations, type Valid } from './relations.js';
import { type ConfigSources, expandPath, type Findings, isBlank, mergeSources, type RawValue } from './sources.js';
import type { NodeConfig } from './types.js';
import { mistakenCaVariable, unknownVariables } from './unknown-variables.js';
import { UsageError } from './usage-error.js';
import { type Kind, parseSetting, UNITS } from './values.js';

export type { ConfigSources } from './sources.js';

/** A valid configuration, and how it came about. */
export interface ExplainedConfig {
  readonly config: NodeConfig;
  /** The effective source of each setting that does not have its default. */
  readonly given: Readonly<Partial<Record<keyof NodeConfig, Pick<RawValue, 'source' | 'locate'>>>>;
  /** Likely mistakes that do not prevent a start. */
  readonly warnings: readonly string[];
}

/** A configuration that may have problems. */
export interface ExaminedConfig extends Omit<ExplainedConfig, 'config'> {
  /** Undefined if a setting is missing or has an invalid value. No node may use it while there are `problems`. */
  readonly config: NodeConfig | undefined;
  readonly problems: readonly string[];
}

/** Reads, merges and validates the sources. @throws {@link UsageError} that lists every problem. */
export function loadConfig(sources: ConfigSources): NodeConfig {
  return explainConfig(sources).config;
}

/** Like {@link loadConfig}, but also returns the sources of the settings and the warnings. */
export function explainConfig(sources: ConfigSources): ExplainedConfig {
  const { config, given, problems, warnings } = examineConfig(sources);
  if (config === undefined || problems.length > 0) throw new UsageError('The configuration cannot be used', problems);
  return { config, given, warnings };
}

/** Like {@link explainConfig}, but returns the problems, so that the caller can also check the files that the settings name. */
export function examineConfig(sources: ConfigSources): ExaminedConfig {
  const findings: Findings = { problems: [...(sources.usageProblems ?? [])], warnings: [] };
  const { problems, warnings } = findings;
  const { given, complete } = mergeSources(sources, findings);
  problems.push(...unknownVariables(sources.environment));
  const valid: Valid = {};
  for (const name of FIELD_NAMES) {
    const raw = given[name];
    const value = raw === undefined ? FIELDS[name].fallback : checkField(name, raw, sources, findings);
    if (value !== undefined) Object.assign(valid, { [name]: value });
    else if (raw === undefined && complete)
      problems.push(`${name} is missing: set it in the file, by ${environmentName(name)} or by ${flagName(name)}`);
  }
  checkRelations(valid, (settings, problem) => {
    const origins = settings.flatMap((name) => given[name]?.locate([]) ?? []);
    problems.push(`${origins.join(' and ')}: ${problem}`);
  });
  problems.push(...mistakenCaVariable(sources.environment, valid));
  const config = isComplete(valid) ? deepFreeze({ ...valid, dataDir: resolve(valid.dataDir) }) : undefined;
  return { config, given, problems, warnings };
}

function isComplete(valid: Valid): valid is NodeConfig {
  return FIELD_NAMES.every((name) => valid[name] !== undefined);
}

/** Returns the setting's value, or records its problems and returns undefined. */
function checkField(name: keyof NodeConfig, raw: RawValue, sources: ConfigSources, findings: Findings): unknown {
  const field: Field<unknown> = FIELDS[name];
  const problem = formProblem(name, raw);
  if (problem !== undefined) {
    findings.problems.push(problem);
    return undefined;
  }
  const value = parseSetting(field.kind, raw.value);
  const result = field.schema.safeParse(value);
  if (result.success)
    return field.kind === 'path' ? checkPath(String(result.data), raw, sources, findings) : result.data;
  const found = result.error.issues.map((issue) => {
    const path = issue.path.map((part) => (typeof part === 'number' ? part : String(part)));
    const suffix = path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${part}`)).join('');
    const part = path.reduce((outer, key) => (outer as Record<PropertyKey, unknown> | undefined)?.[key], value);
    const advice = adviceFor(path.at(-1) ?? name, field.kind, part, raw.value);
    return `${raw.locate(path)}: ${name}${suffix} ${issue.message}, not ${shown(part)}${advice}`;
  });
  findings.problems.push(...new Set(found));
  return undefined;
}

/** Finds a value that is absent, or that lacks the unit which its name does not supply. */
function formProblem(name: keyof NodeConfig, raw: RawValue): string | undefined {
  const { key, value } = raw;
  const { kind } = FIELDS[name];
  const origin = raw.locate([]);
  if (raw.source === 'flag' && value === true && kind !== 'boolean') return `${origin} needs a value`;
  if (isBlank(raw))
    return `${origin}: ${key} must not be empty, because its default gives up a protection; set a value or remove it`;
  const unit = UNITS[kind];
  if (unit === undefined || key !== unitlessName(key) || (typeof value === 'string' && unit.parse(value) !== undefined))
    return undefined;
  return `${origin}: ${key} must be ${unit.form}, not ${shown(value)}`;
}

function checkPath(path: string, raw: RawValue, sources: ConfigSources, findings: Findings): string | undefined {
  const subject = `${raw.locate([])}: ${raw.key}`;
  // A path is logged and printed, so a private key in its place must be stopped here.
  const expanded = path.includes('-----BEGIN')
    ? { problem: 'must be the path of a file, not PEM text' }
    : expandPath(path, sources);
  if ('problem' in expanded) {
    findings.problems.push(`${subject} ${expanded.problem}`);
    return undefined;
  }
  if (expanded.warning !== undefined) findings.warnings.push(`${subject} ${expanded.warning}`);
  if (path.includes('\ufffd')) findings.warnings.push(`${subject} is not valid UTF-8, so it may name another path`);
  return expanded.path;
}

/** Explains a rejection whose cause the rule alone does not show. `written` is the value before conversion. */
function adviceFor(key: string | number, kind: Kind, value: unknown, written: unknown): string {
  if (typeof value === 'number' && (key === 'cluster' || key === 'nodeId')) return '; put the name in quotes';
  const unit = UNITS[kind];
  if (unit === undefined) return '';
  if (typeof value !== 'number') return `; it may also be ${unit.form}`;
  return typeof written === 'string' && unit.parse(written) !== undefined ? ` (${shown(written)})` : '';
}

/** Returns `value` as JSON, truncated to fit on a line. */
function shown(value: unknown): string {
  const text = value === undefined ? 'nothing' : jsonOf(value);
  return text.length > 80 ? `${text.slice(0, 77)}…` : text;
}

/** Deep nesting and a circular YAML alias make `JSON.stringify` throw. That must not hide the real problem. */
function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    return 'a value that is nested too deeply to show';
  }
}

function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null) {
    for (const part of Object.values(value)) deepFreeze(part);
    Object.freeze(value);
  }
  return value;
}
