/** Puts the generated parts of the manual into their pages. */
import { readFileSync } from 'node:fs';
import { format, type FormatConfig } from 'oxfmt';
import { type Draft, removals } from '../suites/records/record.js';

/** The heading of a command or an alert, or the name that opens a row of a table. */
const ENTRY = /^#{3,} (.+)|^\| `(?:-\w, )?([\w-]+)/gm;

/** Formats the text of `file` as the formatter would. */
export async function formatted(file: string, text: string): Promise<string> {
  const style = JSON.parse(readFileSync('.oxfmtrc.json', 'utf8')) as FormatConfig;
  return (await format(file, text, style)).code;
}

/** Returns `file` with the Markdown of each part between the comments `<!-- NAME: … -->` and `<!-- /NAME -->`. */
export async function draftPage(file: string, parts: Readonly<Record<string, string>>): Promise<Draft> {
  let text = readFileSync(file, 'utf8');
  const recorded = new Set<string>();
  const current = new Set<string>();
  for (const [name, markdown] of Object.entries(parts)) {
    const part = new RegExp(`(<!-- ${name}:[^\\n]*-->\\n)(.*?)(?=<!-- /${name} -->)`, 's');
    const found = part.exec(text)?.[2];
    if (found === undefined) throw new Error(`${file} needs the comments around its part "${name}"`);
    const wanted = `\n${await formatted('part.md', markdown)}\n`;
    text = text.replace(part, (_, comment: string) => comment + wanted);
    for (const entry of entriesOf(found)) recorded.add(entry);
    for (const entry of entriesOf(wanted)) current.add(entry);
  }
  const lost = [...recorded].filter((entry) => !current.has(entry));
  const advice = 'Restore it. If it still works and only leaves this page, delete it from the page by hand.';
  return { file, text, objections: removals(lost, advice) };
}

/** The names that a part documents. A row below a heading has both names, as in `get --local`. */
function entriesOf(markdown: string): string[] {
  let section = '';
  return [...markdown.matchAll(ENTRY)].map(([, heading, row = '']) => {
    section = heading ?? section;
    return `${section} ${row}`.trim();
  });
}
