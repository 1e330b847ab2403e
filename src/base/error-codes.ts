/** The lookup of error codes inside the errors of other libraries. */

/** The properties under which libraries keep the error that they wrap. */
const WRAPPED = ['cause', 'parent', 'original', 'originalError', 'driverError', 'meta', 'driverAdapterError', 'errors'];
/** The properties under which drivers keep an SQLSTATE, an error name or a MySQL error number. */
const CODES = ['code', 'sqlState', 'state', 'originalCode', 'errno'];

/** Returns the codes of `error` and of every error that it wraps. Numbers become decimal strings. */
export function codesOf(error: unknown): ReadonlySet<string> {
  const codes = new Set<string>();
  // A set visits values that are added during the loop, and each only once, so cycles end.
  const errors = new Set([error]);
  for (const each of errors) {
    if (typeof each !== 'object' || each === null) continue;
    const fields = each as Readonly<Record<string, unknown>>;
    for (const code of CODES.map((key) => fields[key]))
      if (typeof code === 'string' || typeof code === 'number') codes.add(String(code));
    for (const inner of WRAPPED.flatMap((key) => fields[key])) errors.add(inner);
  }
  return codes;
}
