/** Keeps the generated parts of the manual equal to their sources. */
import { readFileSync, writeFileSync } from 'node:fs';
import { format } from 'prettier';
import { expect } from 'vitest';

/** Whether the tests rewrite the generated files, instead of failing when they are stale. */
export const UPDATE_DOCS = process.env['UPDATE_DOCS'] === '1';

/**
 * Expects `page` to have the Markdown of each part between the comments `<!-- NAME: … -->` and `<!-- /NAME -->`.
 * Only one test may own a page, because test files run in parallel.
 */
export async function expectGenerated(page: string, parts: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, markdown] of Object.entries(parts)) {
    const text = readFileSync(page, 'utf8');
    const part = new RegExp(`(<!-- ${name}:[^\\n]*-->\\n)(.*?)(?=<!-- /${name} -->)`, 's');
    const found = part.exec(text)?.[2];
    expect(found, `${page} needs the comments around its part "${name}"`).toBeDefined();
    const wanted = `\n${await format(markdown, { parser: 'markdown' })}\n`;
    if (UPDATE_DOCS)
      writeFileSync(
        page,
        text.replace(part, (_, comment: string) => comment + wanted),
      );
    else expect(found, `${page} is stale; run this test with UPDATE_DOCS=1`).toBe(wanted);
  }
}
