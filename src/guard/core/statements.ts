/** The statements that the SQL guards' `write` takes. */

/** A statement for `write`. */
export interface SqlStatement {
  /** One INSERT, UPDATE, DELETE, REPLACE, MERGE, SELECT or WITH. It may have a semicolon only at its end. */
  readonly text: string;
  /** The values of `$1`, `$2` and so on. On MySQL and MariaDB, one value for each `?`. */
  readonly values?: readonly unknown[];
}

/** These commands cannot end a transaction block. A nested comment could hide another command, and does not match. */
const COMMAND = /^(?:\s|--[^\n\r]*[\n\r]|\/\*[^*]*[^*/]\*\/)*(?:insert|update|delete|replace|merge|select|with)\b/i;

/** Returns a copy of the statements. Throws a TypeError for one that could end the transaction. */
export function checkStatements(statements: unknown): Required<SqlStatement>[] {
  const shape = 'write takes an array of statements, such as [{ text: "delete from jobs where id = $1", values: [7] }]';
  if (!Array.isArray(statements)) throw new TypeError(shape);
  return Array.from(statements, (statement: { text?: unknown; values?: unknown } | undefined, at) => {
    const { text, values = [] } = statement ?? {};
    if (typeof text !== 'string' || !Array.isArray(values)) throw new TypeError(shape);
    if (!COMMAND.test(text) || /;\s*\S/.test(text))
      throw new TypeError(
        `statement ${at + 1} must be one INSERT, UPDATE, DELETE, REPLACE, MERGE, SELECT or WITH, with no semicolon ` +
          'inside. Pass strings as values, and use fenced for other commands',
      );
    return { text, values: Array.from<unknown>(values) };
  });
}

/** Sends the statements one after another, and returns their results. */
export async function sendEach<Result>(
  statements: readonly Required<SqlStatement>[],
  send: (text: string, values: readonly unknown[]) => PromiseLike<Result>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (const { text, values } of statements) results.push(await send(text, values));
  return results;
}
