import { statSync } from 'node:fs';
import { runNode } from '../../server/node/process/main.js';
import type { CommandSpec } from '../arguments/command.js';
import type { Io } from '../io.js';
import { configurationError, examineSettings, FORM, SETTING_NOTES, SETTING_OPTIONS } from './settings.js';

const FORM_IGNORED =
  '--form has no effect in a service or a container, which would repeat it after the loss of its disk: remove the flag, and for a first start run "fencepost allow-bootstrap DATA-DIR" once for every member';

/** `fencepost start`. */
export const spec: CommandSpec = {
  operands: '',
  options: SETTING_OPTIONS,
  notes: `${SETTING_NOTES}\nfencepost config check prints the effective settings without starting a node.`,
  exitCodes: `Exit codes: 0 clean shutdown; 1 the data directory was rejected, or the other members rejected this node;\n2 invalid configuration or a port in use; 70 internal error; 74 full disk or failed write.`,
  async run(input, io) {
    const path = input.text('config');
    const { config, problems, warnings } = examineSettings(path, input, io);
    if (config === undefined || problems.length > 0) throw configurationError(problems);
    const ignoresForm = input.has(FORM) && isSupervised(io.environment, process.pid);
    const form = input.has(FORM) && !ignoresForm;
    // A pipe has no folder with further files.
    const isFile = path !== undefined && statSync(path, { throwIfNoEntry: false })?.isFile() === true;
    return await runNode(
      { ...config, form },
      ignoresForm ? [...warnings, FORM_IGNORED] : warnings,
      isFile ? path : undefined,
    );
  },
};

/**
 * Whether this is the main process of a systemd service or of a container. Such a command line is stored, and runs again
 * after the loss of the disk. A child inherits systemd's variable, so only the process that it names counts. Our image
 * has a variable of its own, because an init process or a shared namespace gives the node another id.
 */
function isSupervised(environment: Io['environment'], pid: number): boolean {
  return (
    pid === 1 || environment['FENCEPOST_IN_IMAGE'] !== undefined || environment['SYSTEMD_EXEC_PID'] === String(pid)
  );
}
