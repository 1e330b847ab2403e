/**
 * Loads a node's configuration from a JSON file, `FENCEPOST_*` variables and flags. Later sources override earlier
 * ones, field by field. All problems are reported together, so that the operator can fix them in one pass.
 */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { isLoopback, parseAddress } from '../../base/address.js';
import { errorMessage } from '../../base/error-message.js';
import { repeatedPrefixes } from '../../base/shared-limits.js';
import { UsageError } from '../usage-error.js';
import { environmentName, type Field, FIELD_NAMES, FIELDS, flagName, parseSetting } from './fields.js';
import type { NodeConfig } from './types.js';

/** Where a configuration comes from. */
export interface ConfigSources {
  /** Path of the JSON file; undefined for none. */
  readonly file: string | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The flag values by field; `true` for a flag that was given without a value. */
  readonly flags: Readonly<Partial<Record<keyof NodeConfig, string | boolean>>>;
  /** Problems that the command-line parser found. They are reported together with the others. */
  readonly usageProblems?: readonly string[];
}

/** A raw value and its origin (file, variable or flag), which error messages name. */
interface RawValue {
  readonly value: unknown;
  readonly origin: string;
}
type RawValues = Partial<Record<keyof NodeConfig, RawValue>>;
type Valid = { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };

/** Reads, merges and validates the sources. @throws {@link UsageError} that lists every problem. */
export function loadConfig(sources: ConfigSources): NodeConfig {
  const problems = [...(sources.usageProblems ?? [])];
  const given: RawValues = {};
  const fileRead = readFile(sources.file, given, problems);
  readEnvironmentAndFlags(sources, given);
  const valid: Valid = {};
  for (const name of FIELD_NAMES) checkField(name, FIELDS[name], given[name], fileRead, valid, problems);
  checkRelations(valid, problems);
  if (problems.length > 0) throw new UsageError('The configuration cannot be used', problems);
  const config = valid as NodeConfig;
  return deepFreeze({ ...config, dataDir: resolve(config.dataDir) });
}

/** Returns false if the file could not be read. Missing settings are then not reported, as the file may have them. */
function readFile(path: string | undefined, given: RawValues, problems: string[]): boolean {
  if (path === undefined) return true;
  let content: unknown;
  try {
    content = JSON.parse(readFileSync(path, 'utf8'));
  } catch (error) {
    const problem = error instanceof SyntaxError ? 'is not JSON' : 'cannot be read';
    problems.push(`${path} ${problem}: ${errorMessage(error)}`);
    return false;
  }
  if (typeof content !== 'object' || content === null || Array.isArray(content)) {
    problems.push(`${path} must contain one JSON object with the fields ${FIELD_NAMES.join(', ')}`);
    return false;
  }
  for (const [key, value] of Object.entries(content)) {
    const name = FIELD_NAMES.find((field) => field === key);
    if (name === undefined)
      problems.push(`${path}: unknown setting ${key}; the settings are ${FIELD_NAMES.join(', ')}`);
    else given[name] = { value, origin: path };
  }
  return true;
}

/** Unknown variables are not an error, because Kubernetes generates some from the name of a service. */
function readEnvironmentAndFlags(sources: ConfigSources, given: RawValues): void {
  for (const name of FIELD_NAMES) {
    const { kind } = FIELDS[name];
    const variable = environmentName(name);
    const text = sources.environment[variable];
    if (text !== undefined) given[name] = { value: parseSetting(kind, text), origin: variable };
    const flag = sources.flags[name];
    if (flag !== undefined)
      given[name] = { value: typeof flag === 'string' ? parseSetting(kind, flag) : flag, origin: flagName(name) };
  }
}

function checkField<K extends keyof NodeConfig>(
  name: K,
  field: Field<NodeConfig[K]>,
  given: RawValue | undefined,
  fileRead: boolean,
  valid: Valid,
  problems: string[],
): void {
  if (given === undefined) {
    if (field.fallback !== undefined) valid[name] = field.fallback;
    else if (fileRead)
      problems.push(`${name} is missing: set it in the file, by ${environmentName(name)} or by ${flagName(name)}`);
    return;
  }
  if (given.value === true && field.kind !== 'boolean') {
    problems.push(`${given.origin} needs a value`);
    return;
  }
  const result = field.schema.safeParse(given.value);
  if (result.success) {
    valid[name] = result.data;
    return;
  }
  const found = result.error.issues.map((issue) => {
    const path = issue.path.map((part) => (typeof part === 'number' ? `[${part}]` : `.${String(part)}`)).join('');
    return `${given.origin}: ${name}${path} ${issue.message}, not ${shown(given.value, issue.path)}`;
  });
  problems.push(...new Set(found));
}

/** Returns the part of `value` at `path` as JSON, truncated to fit on a line. */
function shown(value: unknown, path: readonly PropertyKey[]): string {
  let part: unknown = value;
  for (const key of path) part = (part as Record<PropertyKey, unknown> | undefined)?.[key];
  const text = part === undefined ? 'nothing' : jsonOf(part);
  return text.length > 80 ? `${text.slice(0, 77)}…` : text;
}

/** `JSON.parse` accepts nesting that overflows the stack in `JSON.stringify`. That must not hide the real problem. */
function jsonOf(part: unknown): string {
  try {
    return JSON.stringify(part);
  } catch {
    return 'a value that is nested too deeply to show';
  }
}

/** Checks the constraints between settings. Each rule applies only if its settings are individually valid. */
function checkRelations(valid: Valid, problems: string[]): void {
  const { tickMs, heartbeatMs, electionMinMs, electionMaxMs, defaultTtlMs } = valid;
  if (tickMs !== undefined)
    for (const name of ['heartbeatMs', 'electionMinMs', 'electionMaxMs'] as const) {
      const value = valid[name];
      if (value !== undefined && value % tickMs !== 0)
        problems.push(`${name} (${value}) must be a multiple of tickMs (${tickMs})`);
    }
  if (heartbeatMs !== undefined && electionMinMs !== undefined && electionMinMs < 3 * heartbeatMs)
    problems.push(
      `electionMinMs (${electionMinMs}) must be at least three times heartbeatMs (${heartbeatMs}), or a lost heartbeat starts an election`,
    );
  if (electionMinMs !== undefined && electionMaxMs !== undefined && electionMaxMs < 1.5 * electionMinMs)
    problems.push(
      `electionMaxMs (${electionMaxMs}) must be at least 1.5 times electionMinMs (${electionMinMs}), or split votes will repeat`,
    );
  if (defaultTtlMs !== undefined && electionMaxMs !== undefined && defaultTtlMs < 3 * electionMaxMs)
    problems.push(
      `defaultTtlMs (${defaultTtlMs}) must be at least three times electionMaxMs (${electionMaxMs}), or leases are lost during a leader change`,
    );
  for (const name of ['clientAddress', 'peerAddress'] as const)
    if (valid.httpAddress !== undefined && valid[name] === valid.httpAddress)
      problems.push(`${name} and httpAddress are both ${valid.httpAddress}: give each its own port`);
  checkMembers(valid, problems);
  checkListeners(valid, problems);
  checkTls(valid, problems);
  for (const prefix of repeatedPrefixes(valid.prefixQuotas ?? [])) problems.push(`prefixQuotas names ${prefix} twice`);
}

function checkMembers({ members, nodeId }: Valid, problems: string[]): void {
  if (members === undefined) return;
  const twice = (values: readonly string[]) => values.find((value, at) => values.indexOf(value) !== at);
  const sameName = twice(members.map((member) => member.nodeId));
  if (sameName !== undefined) problems.push(`members names ${sameName} twice`);
  const sameAddress = twice(members.map((member) => member.peerAddress));
  if (sameAddress !== undefined) problems.push(`members gives the address ${sameAddress} twice`);
  if (nodeId !== undefined && !members.some((member) => member.nodeId === nodeId))
    problems.push(
      `members must contain this node, ${nodeId}; it names ${members.map((member) => member.nodeId).join(', ')}`,
    );
}

function checkListeners(valid: Valid, problems: string[]): void {
  const { clientAddress, peerAddress, insecure } = valid;
  if (clientAddress !== undefined && clientAddress === peerAddress)
    problems.push(`clientAddress and peerAddress are both ${clientAddress}: give each its own port`);
  if (insecure !== false) return;
  for (const port of ['client', 'peer'] as const) {
    const text = valid[`${port}Address`] ?? '';
    const address = parseAddress(text);
    if (address !== undefined && !isLoopback(address) && valid[`${port}CertFile`] === '')
      problems.push(
        `${port}Address (${text}) can be reached from other machines without TLS: set ${port}CertFile, set insecure to true if the network is trusted, or listen on 127.0.0.1`,
      );
  }
}

/** Checks which files must be set together. `src/node/tls/material.ts` validates their contents. */
function checkTls(valid: Valid, problems: string[]): void {
  const given = (name: keyof NodeConfig): boolean => valid[name] !== '';
  const demand = (by: readonly (keyof NodeConfig)[], needed: readonly (keyof NodeConfig)[]): void => {
    const first = by.find(given);
    const missing = needed.filter((name) => !given(name));
    if (first !== undefined && missing.length > 0) problems.push(`${first} needs ${missing.join(' and ')}, too`);
  };
  const client = ['clientCertFile', 'clientKeyFile'] as const;
  const peer = ['peerCertFile', 'peerKeyFile', 'peerCaFile'] as const;
  demand([...client, 'clientCaFile'], client);
  demand(peer, peer);
  if (given('clientCaFile') && !peer.some(given))
    problems.push(
      `clientCaFile needs ${peer.join(', ')}: without them any process that reaches the peer port can act as any client`,
    );
  const peerAddress = parseAddress(valid.peerAddress ?? '');
  if (given('accessFile') && !peer.some(given) && peerAddress !== undefined && !isLoopback(peerAddress))
    problems.push(
      `accessFile needs ${peer.join(', ')} unless peerAddress is a loopback address: without them any machine that reaches the peer port can act as an operator`,
    );
}

function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null) {
    for (const part of Object.values(value)) deepFreeze(part);
    Object.freeze(value);
  }
  return value;
}
