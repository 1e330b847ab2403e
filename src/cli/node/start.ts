import { statSync } from 'node:fs';
import type { ExplainedConfig } from '../../config/load.js';
import { runNode } from '../../node/process/main.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Input } from '../arguments/input.js';
import type { Io } from '../io.js';
import { configurationError, examineSettings, SETTING_NOTES, SETTING_OPTIONS } from './settings.js';

/** `fencepost start`. */
export const spec: CommandSpec = {
  operands: '',
  options: SETTING_OPTIONS,
  notes: `${SETTING_NOTES}\nfencepost config check prints the effective settings without starting a node.`,
  exitCodes: `Exit codes: 0 clean shutdown; 1 the data directory was rejected, or the other members rejected this node;\n2 invalid configuration or a port in use; 70 internal error; 74 full disk or failed write.`,
  async run(input, io) {
    const path = input.text('config');
    const { config, warnings } = readSettings(path, input, io);
    // A pipe cannot be read again.
    const isFile = path !== undefined && statSync(path, { throwIfNoEntry: false })?.isFile() === true;
    return await runNode(
      config,
      warnings,
      isFile ? { path, load: () => readSettings(path, input, io).config } : undefined,
    );
  },
};

function readSettings(file: string | undefined, input: Input, io: Io): ExplainedConfig {
  const { config, given, problems, warnings } = examineSettings(file, input, io);
  if (config === undefined || problems.length > 0) throw configurationError(problems);
  return { config, given, warnings };
}
