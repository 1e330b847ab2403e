import { FIELD_NAMES, FIELDS, environmentName, flagName } from '../../node/config/fields.js';
import { loadConfig } from '../../node/config/load.js';
import type { NodeConfig } from '../../node/config/types.js';
import { unknownVariables } from '../../node/config/unknown-variables.js';
import { runNode } from '../../node/main.js';
import type { CommandSpec } from '../command.js';

const VALUES = {
  text: 'TEXT',
  integer: 'NUMBER',
  members: 'ID=HOST:PORT,…',
  quotas: 'PREFIX=LEASES/WAITERS,…',
  boolean: undefined,
} as const;
const fieldOptions = FIELD_NAMES.map((name) => {
  const value = VALUES[FIELDS[name].kind];
  const flag = flagName(name).slice(2);
  return value === undefined ? { flag, about: FIELDS[name].about } : { flag, value, about: FIELDS[name].about };
});

/** `fencepost start`. */
export const spec: CommandSpec = {
  operands: '',
  options: [{ flag: 'config', value: 'FILE', about: 'JSON file with these settings' }, ...fieldOptions],
  notes: `Flags override environment variables (${environmentName('cluster')} and so on), which override the file.`,
  exitCodes: `Exit codes: 0 clean shutdown; 1 the data directory was rejected, or the other members rejected this node;\n2 invalid configuration or a port in use; 70 internal error; 74 full disk or failed write.`,
  async run(input, io) {
    const file = input.text('config');
    const flags: Partial<Record<keyof NodeConfig, string | boolean>> = {};
    for (const name of FIELD_NAMES) {
      const value = input.value(flagName(name).slice(2));
      if (value !== undefined) flags[name] = value;
    }
    input.rejectExtraOperands();
    const config = loadConfig({ file, environment: io.environment, flags, usageProblems: input.problems });
    return await runNode(config, unknownVariables(io.environment, config));
  },
};
