import type { Recorded } from './deployment.js';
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
  /**
   * Whether a task may exit with 0 although it has left out a node whose host is down. An unattended script would not
   * notice that node. If this is false, a renewal does not begin, and any other task updates the hosts that respond and
   * then exits with 3.
   */
  readonly succeedsWithoutHosts: boolean;
  /** Whether the cluster is called from a host, with the remembered user. Otherwise this machine calls it. */
  readonly needsOnlySsh: boolean;
  /** The words after `fencepost` that describe the task. They are shown to people, and never compared. */
  readonly command: string;
  /** Returns the same words for a later run of the task. */
  readonly commandOf: (later: Request) => string;
  /** Returns the form of `command` that the directory records, and by which 0.7.0 finds a repetition. */
  readonly recorded?: (command: string) => string;
  /** Returns the request. `recorded` is the directory's record, if it has one. */
  readonly requestOf: (recorded: Recorded | undefined) => Request;
  /** Returns the command line with which this caller asks for a later run of its task. */
  readonly spell: (later: Request) => string;
  /** Adds the requests to a record of a release that had none. */
  readonly upgradeRecord?: (recorded: Recorded) => Recorded;
}
