/** Keeps the shipped manual from linking files that only the repository has, such as the examples. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { filesIn } from './files.js';

/** The text and the path of a Markdown link to a local file. */
const LOCAL_LINK = /\[([^[\]]+)\]\((?![a-z]+:)([\w./-]+)(?:#[\w-]*)?\)/g;

/**
 * Replaces each link whose target is missing from `folder` by its text and the target's path in the repository.
 * @param {string} folder a copy of a part of the repository
 */
export function removeDeadLinks(folder) {
  const pages = filesIn(folder).filter((path) => path.endsWith('.md') && !path.startsWith('node_modules'));
  for (const page of pages) {
    /** @type {(link: string, text: string, path: string) => string} */
    const replace = (link, text, path) => {
      const target = join(dirname(page), path);
      return existsSync(join(folder, target)) ? link : `${text} (\`${target}\` in the repository)`;
    };
    const file = join(folder, page);
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(LOCAL_LINK, replace));
  }
}
