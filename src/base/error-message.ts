/** Returns the message of any thrown value. */
export function errorMessage(error: unknown): string {
  return Error.isError(error) ? error.message : String(error);
}
