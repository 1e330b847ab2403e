import { FIELD_NAMES } from '../../server/config/fields.js';
import type { ExplainedConfig } from '../../server/config/load.js';
import { checkNamedFiles } from '../../server/credentials/named-files.js';
import type { NodeConfig } from '../../server/config/types.js';
import { formatMembers, formatQuotas } from '../../server/config/values.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import { EXIT, type Io } from '../io.js';
import { printable, printableJson } from '../output/printable.js';
import { type Cell, table } from '../output/table.js';
import { configurationError, examineSettings, SETTING_NOTES, SETTING_OPTIONS } from './settings.js';

/** `fencepost config check [file]`. */
export const spec: CommandSpec = {
  operands: 'check [file]',
  subcommands: [{ name: 'check', operands: '[file]', about: 'validate a configuration and show its settings.' }],
  options: [...SETTING_OPTIONS, { flag: 'json', about: 'print the result as JSON' }],
  notes: `Validates the settings, the certificates and the access file as fencepost start does, and prints each effective
setting with its source. The check opens no port and does not touch the data directory, so it is safe beside a
running node.

${SETTING_NOTES}`,
  exitCodes:
    'Exit codes: 0 the configuration is valid, possibly with warnings; 2 usage error or invalid configuration.',
  run(input, io) {
    const { config, given, ...settings } = examineSettings(readFile(input), input, io);
    if (config === undefined) throw configurationError(settings.problems);
    const files = checkNamedFiles(config);
    const problems = [...settings.problems, ...files.problems];
    const warnings = [...settings.warnings, ...files.warnings];
    const explained = { config, given, warnings };
    const json = input.has('json');
    if (!json) {
      if (settings.problems.length === 0) printSettings(explained, io);
      for (const warning of warnings) io.err(`warning: ${printable(warning)}`);
    }
    if (problems.length > 0) throw configurationError(problems);
    if (json) io.out(hidden(printableJson({ settings: jsonSettings(explained), warnings }), io));
    else io.err('The configuration is valid.');
    return Promise.resolve(EXIT.ok);
  },
};

function readFile(input: Input): string | undefined {
  if (input.optionalOperand() !== 'check') {
    input.addProblem('the subcommand must be check: fencepost config check [file]');
    input.finish();
  }
  const operand = input.optionalOperand();
  const flag = input.text('config');
  if (operand !== undefined && flag !== undefined)
    input.addProblem('give the file either as an argument or with --config, not both');
  return operand ?? flag;
}

function printSettings({ config, given }: ExplainedConfig, io: Io): void {
  const rows = FIELD_NAMES.map((name): Cell[] => [
    name,
    given[name]?.locate([]) ?? { text: 'default', tone: 'dim' },
    hidden(textOf(config, name), io),
  ]);
  // The value is last, because a long list of members would push the other columns off the screen.
  io.out(table([{ title: 'setting' }, { title: 'source' }, { title: 'value' }], rows, io.colour));
}

/** Formats a value in the syntax of the flags and variables. */
function textOf(config: NodeConfig, name: keyof NodeConfig): string {
  const text =
    name === 'members'
      ? formatMembers(config.members)
      : name === 'prefixQuotas'
        ? formatQuotas(config.prefixQuotas)
        : String(config[name]);
  return text === '' || (name === 'floor' && config.floor === 0) ? 'none' : text;
}

function jsonSettings({ config, given }: ExplainedConfig): object {
  return Object.fromEntries(
    FIELD_NAMES.map((name) => {
      const value = name === 'floor' ? String(config.floor) : config[name];
      return [name, { value, source: given[name]?.source ?? 'default', origin: given[name]?.locate([]) }];
    }),
  );
}

/** A secret may have been given in place of a path. */
function hidden(text: string, io: Io): string {
  return io.hideSecrets?.(text) ?? text;
}
