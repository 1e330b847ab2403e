/** The exit codes of `run`, `lock` and `elect`. They follow the conventions of `env`, `timeout` and shells. */
export const RUN_EXIT = {
  /** The lease was not granted. */
  notGranted: 123,
  /** The lease was lost, or was about to be, before the command ended. */
  lost: 124,
  /** The cluster was unreachable or returned an error. */
  failed: 125,
  notExecutable: 126,
  notFound: 127,
  /** The signal number is added to this value. */
  signalled: 128,
} as const;
