import { isError } from './is-error.js';

/** Returns the message of any thrown value. */
export function errorMessage(error: unknown): string {
  return isError(error) ? error.message : String(error);
}
