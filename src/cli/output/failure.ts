import type { FencepostError } from '../../client/errors.js';
import type { ResourceError } from '../admin/resource-error.js';
import { EXIT, type Io } from '../io.js';
import { printable, printableJson } from './printable.js';
import { toned } from './table.js';

/** Details that a command adds to an error report. */
export interface FailureDetails {
  /** Fields that `--json` prints beside `error`. */
  readonly json: Readonly<Record<string, unknown>>;
  /** A hint that follows the error in text output if the outcome is unknown. */
  readonly ifUnknown: string;
}

/** The advice to print when no node responded, or when the response did not come from a Fencepost node. */
const CONNECTION_HINT =
  'Check that the nodes are running (fencepost status) and that --endpoints or FENCEPOST_ENDPOINTS lists their client addresses.';

/** The advice to print when a node does not know who is calling. */
const CREDENTIALS_HINT =
  'Give a bearer token with --bearer-token-file or FENCEPOST_BEARER_TOKEN, or a certificate with --cert-file and --key-file.';

/** Prints why `command` failed, and returns the exit code. */
export function printFailure(
  io: Io,
  json: boolean,
  command: string,
  error: FencepostError | ResourceError,
  details?: FailureDetails,
): number {
  const { code, outcome } = error;
  const message = io.hideSecrets?.(error.message) ?? error.message;
  if (json) io.out(printableJson({ error: { code, message, outcome }, ...details?.json }));
  else {
    io.err(`${toned(code, 'bad', io.colour)}: ${command}: ${printable(message)}`);
    if (code === 'UNREACHABLE' || code === 'UNEXPECTED_ANSWER') io.err(CONNECTION_HINT);
    if (code === 'UNAUTHENTICATED') io.err(CREDENTIALS_HINT);
    if (details !== undefined && outcome === 'unknown') io.err(details.ifUnknown);
  }
  return code === 'INVALID_REQUEST' || code === 'INVALID_OPTIONS' ? EXIT.usage : EXIT.failed;
}
