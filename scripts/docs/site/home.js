/** Fills the site's home page. Its diagram and its example come from the manual, where tests run the example. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LANGUAGE_RUN } from './page.js';

export const HOME = 'site/home.md';

/** The page and the pattern for each comment in the home page. */
const EXCERPTS = {
  diagram: { page: 'docs/start/concepts.md', pattern: /^```mermaid\n.*?^```\n/ms },
  example: { page: 'docs/guides/sql.md', pattern: LANGUAGE_RUN },
};

/**
 * Throws if the manual no longer has an excerpt.
 * @param {string} repository
 */
export function homePage(repository) {
  let text = readFileSync(join(repository, HOME), 'utf8');
  for (const [name, { page, pattern }] of Object.entries(EXCERPTS)) {
    const excerpt = readFileSync(join(repository, page), 'utf8').match(pattern)?.[0];
    if (excerpt === undefined) throw new Error(`${HOME} takes its ${name} from ${page}, which has none.`);
    text = text.replace(`<!-- ${name} -->\n`, () => excerpt);
  }
  return text;
}
