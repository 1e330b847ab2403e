/** Splits a script written for the `mysql` or `mariadb` client into statements that a driver can send. */

/** Matches a string, a quoted identifier or a comment. A delimiter inside one does not end the statement. */
const QUOTED_OR_COMMENT = /'(?:[^'\\]|\\[^]|'')*'|"(?:[^"\\]|\\[^]|"")*"|`[^`]*`|(?:--(?=\s)|#)[^\n]*|\/\*[^]*?\*\//y;
/** Matches the client's `delimiter` command, which takes up its own line. */
const DELIMITER = /delimiter[ \t]+(\S+)[ \t]*(?:\n|$)/iy;

/** Returns a script's statements without delimiters or leading comments. Throws on an unterminated quote. */
export function statementsOf(script: string): readonly string[] {
  const statements: string[] = [];
  let delimiter = ';';
  let statement = '';
  const end = (): void => {
    if (statement.trim() !== '') statements.push(statement.trim());
    statement = '';
  };
  for (let at = 0; at < script.length;) {
    const between = statement.trim() === '';
    const command = between ? matchAt(DELIMITER, script, at) : undefined;
    const quotedOrComment = command === undefined ? matchAt(QUOTED_OR_COMMENT, script, at) : undefined;
    if (command !== undefined) {
      [, delimiter = ';'] = command;
      at += command[0].length;
    } else if (quotedOrComment !== undefined) {
      if (!between || !/^[-#/]/.test(quotedOrComment[0])) statement += quotedOrComment[0];
      at += quotedOrComment[0].length;
    } else if (script.startsWith(delimiter, at)) {
      end();
      at += delimiter.length;
    } else {
      const next = script.charAt(at++);
      if (/['"`]/.test(next))
        throw new Error(`unterminated string or identifier in the script: ${script.slice(at - 1, at + 20)}`);
      statement += next;
    }
  }
  end();
  return statements;
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | undefined {
  pattern.lastIndex = at;
  return pattern.exec(text) ?? undefined;
}
