/** The lookup of error codes inside the errors of other libraries. */

/** The properties under which libraries keep the error that they wrap. */
const WRAPPED = ['cause', 'parent', 'original', 'originalError', 'driverError', 'meta', 'driverAdapterError', 'errors'];
/** The properties under which drivers keep an SQLSTATE, an error name or a MySQL error number. */
const CODES = ['code', 'sqlState', 'state', 'originalCode', 'errno'];

/** Returns `error` and every error that it wraps. */
export function errorsIn(error: unknown): Readonly<Record<string, unknown>>[] {
  const found: Readonly<Record<string, unknown>>[] = [];
  // A set visits values that are added during the loop, and each only once, so cycles end.
  const candidates = new Set([error]);
  for (const each of candidates) {
    if (typeof each !== 'object' || each === null) continue;
    const fields = each as Readonly<Record<string, unknown>>;
    found.push(fields);
    for (const inner of WRAPPED.flatMap((key) => fields[key])) candidates.add(inner);
  }
  return found;
}

/** Returns the codes of `error` and of every error that it wraps. Numbers become decimal strings. */
export function codesOf(error: unknown): ReadonlySet<string> {
  const codes = errorsIn(error).flatMap((fields) => CODES.map((key) => fields[key]));
  return new Set(codes.filter((code) => typeof code === 'string' || typeof code === 'number').map(String));
}

/** Whether the message of `error`, or of an error that it wraps, contains `text`. */
export function mentions(error: unknown, text: string): boolean {
  return errorsIn(error).some(({ message }) => typeof message === 'string' && message.includes(text));
}
