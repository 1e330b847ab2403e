/** Splits the guard's own scripts, which are written for the `mysql` or `mariadb` client, into statements for a driver. */

const DELIMITER_COMMAND = /^delimiter (\S+)$/;

/** Returns the statements without their delimiters or the comments before them. A delimiter must end its line. */
export function statementsOf(script: string): readonly string[] {
  const statements: string[] = [];
  let delimiter = ';';
  let lines: string[] = [];
  for (const line of script.split(/\r?\n/)) {
    const newDelimiter = DELIMITER_COMMAND.exec(line)?.[1];
    const isBetweenStatements = lines.length === 0 && (line === '' || line.startsWith('--'));
    if (newDelimiter !== undefined) delimiter = newDelimiter;
    else if (isBetweenStatements) continue;
    else if (!line.endsWith(delimiter)) lines.push(line);
    else {
      statements.push([...lines, line.slice(0, -delimiter.length)].join('\n').trim());
      lines = [];
    }
  }
  if (lines.length > 0) statements.push(lines.join('\n').trim());
  return statements;
}
