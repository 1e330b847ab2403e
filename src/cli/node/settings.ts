/** The flags for a node's settings, which `start` and `config check` share. */
import { environmentName, FIELDS, flagName, SPELLINGS, unitlessName } from '../../server/config/fields.js';
import { examineConfig, type ExaminedConfig } from '../../server/config/load.js';
import { REMOVED_SETTINGS } from '../../server/config/removed-settings.js';
import { KNOWN_KEYS } from '../../server/config/sources.js';
import { UsageError } from '../../server/config/usage-error.js';
import type { Kind } from '../../server/config/values.js';
import type { OptionSpec } from '../arguments/command.js';
import { durationFlagOf } from '../arguments/durations.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';
import { printable } from '../output/printable.js';

const VALUES: Readonly<Record<Kind, string | undefined>> = {
  text: 'TEXT',
  path: 'PATH',
  choice: 'TEXT',
  optionalAddress: 'TEXT',
  integer: 'NUMBER',
  duration: 'DURATION',
  size: 'SIZE',
  members: 'ID=HOST:PORT,…',
  quotas: 'PREFIX=LEASES/WAITERS,…',
  hosts: 'NAME,…',
  texts: 'LIST',
  boolean: undefined,
};

/** The flag of a first start. It has the name of a removed setting, but stays valid. */
export const FORM = 'form';

/** `--config`, `--form`, and a flag for each spelling of each setting. Help lists one spelling. */
export const SETTING_OPTIONS: readonly OptionSpec[] = [
  { flag: 'config', value: 'FILE', about: 'YAML or JSON file with these settings' },
  {
    flag: FORM,
    about:
      'for a first start from a shell: allow a node without data to bootstrap a new cluster with the other members; a service or a container needs fencepost allow-bootstrap instead',
  },
  ...[...SPELLINGS].map(([key, name]): OptionSpec => {
    const flag = flagName(key).slice(2);
    const { alias, about, kind, fallback } = FIELDS[name];
    const hidden = key !== unitlessName(alias ?? name);
    const otherName = alias === undefined ? '' : ` (also spelled ${flagName(unitlessName(name))})`;
    const off = fallback === true ? ` (on by default; to turn it off, give --${flag}=false)` : '';
    const option = { flag, about: `${about}${otherName}${off}`, hidden };
    const value = VALUES[kind];
    return value === undefined ? { ...option, attachedValue: true } : { ...option, value };
  }),
  ...[...REMOVED_SETTINGS]
    .filter(([key]) => key !== FORM)
    .map(([key, about]) => ({ flag: flagName(key).slice(2), about, hidden: true })),
];

/** The help text about the sources and the units. */
export const SETTING_NOTES = `Flags override environment variables (${environmentName('cluster')} and so on), which override the file.
A SIZE has a unit, as in 512MiB or 2GB.`;

/** Reads the configuration, with its problems and those of the command line. Call this after reading all operands. */
export function examineSettings(file: string | undefined, input: Input, io: Io): ExaminedConfig {
  const keys = KNOWN_KEYS.filter((key) => key !== FORM);
  const flags = Object.fromEntries(keys.map((key) => [key, givenValue(input, flagName(key).slice(2))]));
  input.rejectExtraOperands();
  const repetitions = input.repeatedFlags.map((flag) => `--${flag} is repeated; give it only once`);
  return examineConfig({
    file,
    environment: io.environment,
    flags,
    usageProblems: [...input.problems, ...repetitions],
  });
}

/** `Input` copies a flag such as `--drain` to `--drain-ms`. The configuration would reject that copy as a repetition. */
function givenValue(input: Input, flag: string): ReturnType<Input['value']> {
  const withUnit = durationFlagOf(flag);
  return withUnit !== undefined && input.has(withUnit) ? undefined : input.value(flag);
}

/** The problems quote the file, so their control characters are escaped. */
export function configurationError(problems: readonly string[]): UsageError {
  return new UsageError('The configuration cannot be used', problems.map(printable));
}
