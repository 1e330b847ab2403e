/** Puts the generated parts of the manual into their pages. */
import { readFileSync } from 'node:fs';
import { format, type FormatConfig } from 'oxfmt';
import type { Draft } from '../../../test/suites/records/record.js';

/** Formats the text of `file` as the formatter would. */
export async function formatted(file: string, text: string): Promise<string> {
  const style = JSON.parse(readFileSync('.oxfmtrc.json', 'utf8')) as FormatConfig;
  return (await format(file, text, style)).code;
}

/** Returns `file` with the Markdown of each part between the comments `<!-- NAME: … -->` and `<!-- /NAME -->`. */
export async function draftPage(file: string, parts: Readonly<Record<string, string>>): Promise<Draft> {
  let text = readFileSync(file, 'utf8');
  for (const [name, markdown] of Object.entries(parts)) {
    const part = new RegExp(`(<!-- ${name}:[^\\n]*-->\\n).*?(?=<!-- /${name} -->)`, 's');
    if (!part.test(text)) throw new Error(`${file} needs the comments around its part "${name}"`);
    const wanted = `\n${await formatted('part.md', markdown)}\n`;
    text = text.replace(part, (_, comment: string) => comment + wanted);
  }
  return { file, text };
}
