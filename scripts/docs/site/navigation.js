/** Derives the site's navigation from the table of contents, so that a new page is listed in one place. */
import { posix } from 'node:path';
import { sitePath } from './page.js';

export const CONTENTS = 'docs/README.md';

/**
 * Returns a group for each `##` heading, with an entry for each list item that starts with a link.
 * @param {string} contents the text of {@link CONTENTS}
 */
export function navigationOf(contents) {
  const [, ...sections] = contents.split(/^## /m);
  return sections.map((section, index) => ({
    text: section.slice(0, section.indexOf('\n')),
    collapsed: index > 0,
    items: [...section.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, title = '', link = '']) => ({
      text: title.replaceAll('`', ''),
      link: sitePath(posix.join(posix.dirname(CONTENTS), link)),
    })),
  }));
}
