/** Building blocks of the generated references. The formatter aligns the result. */

/** Formats a Markdown table, with an empty line before and after. The first row is the heading. */
export function markdownTable(rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  const [head = [], ...body] = rows;
  return `\n${[head, head.map(() => '---'), ...body].map(line).join('\n')}\n\n`;
}

export const asCode = (text: string): string => `\`${text}\``;

/** Matches a flag, a camel-case name, a path, or a word with a character that Markdown or the site would interpret. */
const CODE_WORD = /^--?[a-z]|^[a-z]{2,}[A-Z][a-z]|^\/\w|^docs\/|:\/\/|[_<>*~=@$\\[\]{}]/;

/** Matches a code span, or a call of `fencepost`: in an `eval`, in quotes, redirected, or bare within a sentence. */
const CALL =
  /`([^`]*)`|eval ".+?"|"(fencepost [^"]+)"|fencepost \w+ \w+ > \S*\w|\bfencepost [a-z-]+(?: check| --help)?/g;

/** Turns plain text, such as a help text, into one line of Markdown. Existing code spans stay as they are. */
export function asProse(text: string): string {
  return text
    .trim()
    .replace(/\s+/g, ' ')
    .replace(CALL, (call, span?: string, quoted?: string) => asCode(span ?? quoted ?? call))
    .replace(/`[^`]*`|[^ `]+/g, (word) => {
      if (word.startsWith('`')) return word;
      const [, before = '', core = '', after = ''] = /^([("']*)(.*?)([)"'.,;:]*)$/.exec(word) ?? [];
      return CODE_WORD.test(core) ? before + asCode(core) + after : word;
    });
}

/** Like {@link asProse}, with a capital letter and a full stop. */
export function asSentence(text: string): string {
  const prose = asProse(text);
  return prose.charAt(0).toUpperCase() + prose.slice(1) + (prose.endsWith('.') ? '' : '.');
}
