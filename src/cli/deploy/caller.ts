import type { Request } from './request.js';

/** The command that asks for a task, and how it wants the task carried out. */
export interface Caller {
  readonly way: 'ssh' | 'dry run' | 'printed';
  /** The directory as the operator typed it. */
  readonly dir: string;
  /** Undefined leaves the choice to the configuration of ssh. Printed steps then log in as root. */
  readonly user: string | undefined;
  /** Whether the operator has agreed beforehand to the plan. */
  readonly agreed: boolean;
  /** Whether names, ports, clocks and free space are checked before an installation. */
  readonly checksHosts: boolean;
  /** The words after `fencepost` that describe the task. They are shown to people, and never compared. */
  readonly command: string;
  readonly request: Request;
}
