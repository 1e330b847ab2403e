/** Puts the generated parts of the manual into their pages. */
import { readFileSync } from 'node:fs';
import { format, type FormatConfig } from 'oxfmt';
import { lastReleasedText } from '../suites/compat/history.js';
import { type Draft, removals } from '../suites/records/record.js';

/** The heading of a command or an alert, or the name that opens a row of a table. */
const ENTRY = /^#{3,} (.+)|^\| `(?:-\w, )?([\w-]+)/gm;

/** Formats the text of `file` as the formatter would. */
export async function formatted(file: string, text: string): Promise<string> {
  const style = JSON.parse(readFileSync('.oxfmtrc.json', 'utf8')) as FormatConfig;
  return (await format(file, text, style)).code;
}

/**
 * Returns `file` with the Markdown of each part between the comments `<!-- NAME: … -->` and `<!-- /NAME -->`. An entry
 * may leave the page only if the last release did not document it there.
 */
export async function draftPage(
  file: string,
  parts: Readonly<Record<string, string>>,
  readReleased = lastReleasedText,
): Promise<Draft> {
  let text = readFileSync(file, 'utf8');
  // Without git history, every recorded entry counts as released.
  const releasedPage = (await readReleased(file)) ?? text;
  const released = new Set<string>();
  const recorded = new Set<string>();
  const current = new Set<string>();
  for (const [name, markdown] of Object.entries(parts)) {
    const part = new RegExp(`(<!-- ${name}:[^\\n]*-->\\n)(.*?)(?=<!-- /${name} -->)`, 's');
    const found = part.exec(text)?.[2];
    if (found === undefined) throw new Error(`${file} needs the comments around its part "${name}"`);
    const wanted = `\n${await formatted('part.md', markdown)}\n`;
    text = text.replace(part, (_, comment: string) => comment + wanted);
    for (const entry of entriesOf(found)) recorded.add(entry);
    for (const entry of entriesOf(part.exec(releasedPage)?.[2] ?? '')) released.add(entry);
    for (const entry of entriesOf(wanted)) current.add(entry);
  }
  const lost = [...recorded].filter((entry) => released.has(entry) && !current.has(entry));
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
