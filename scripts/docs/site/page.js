/** Converts a page from the plain Markdown that a repository's viewer shows to the Markdown of the site. */
import { existsSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';

/** A block in a list item is indented. */
const CODE_BLOCK = '^ *```.*\\n(?:(?! *```).*\\n)* *```\\n';
const LABEL = '^\\*\\*(TypeScript|Python|Go|Java)\\*\\*$';
/** At least two labels in a row, each followed only by code blocks. A `text` block is the output of all of them. */
export const LANGUAGE_RUN = new RegExp(`(?:${LABEL}\\n\\n(?:(?!\`{3}text)${CODE_BLOCK}\\n?)+){2,}`, 'gm');
/** Matches code too, so that a link's syntax within code is left alone. */
const CODE_OR_LINK = new RegExp(`${CODE_BLOCK}|\`[^\`]+\`|\\[([^\\]]+)\\]\\((?!https?:|#)([^)#]+)(#[^)]+)?\\)`, 'gm');

/** These pages are read in the repository, and would crowd the user's manual out of the search. */
const FOR_CONTRIBUTORS = /^(CONTRIBUTING\.md|docs\/(internals|testing)\/)/;

/**
 * Returns where the site has a file of the repository. A browser shows a source file only if its name ends in `.txt`.
 * @param {string} path
 */
export function sitePath(path) {
  return /\.(md|png|svg)$/.test(path) ? `/${path}` : `/${path}.txt`;
}

/**
 * Returns the converted page, and the paths of the files to which it links. Throws if such a file is missing.
 * @param {string} repository
 * @param {string} path relative to the repository
 * @param {string} markdown
 */
export function convertPage(repository, path, markdown) {
  /** @type {string[]} */
  const linked = [];
  const text = withTabs(markdown).replace(CODE_OR_LINK, (match, title, link, anchor = '') => {
    if (link === undefined) return match;
    const target = posix.join(posix.dirname(path), link);
    if (!existsSync(join(repository, target))) throw new Error(`${path} links to ${link}, which does not exist.`);
    const file = statSync(join(repository, target)).isDirectory() ? posix.join(target, 'README.md') : target;
    // The site has no listings of folders.
    if (!existsSync(join(repository, file)) || FOR_CONTRIBUTORS.test(file)) return title;
    linked.push(file);
    return `[${title}](${sitePath(file)}${anchor})`;
  });
  return { text, linked };
}

/**
 * The shared key makes the reader's choice of a language apply to every page.
 * @param {string} markdown
 */
function withTabs(markdown) {
  return markdown.replace(LANGUAGE_RUN, (run) => {
    const tabs = run.replace(new RegExp(LABEL, 'gm'), '== $1');
    return `:::tabs key:language variant:code\n${tabs}\n:::\n\n`;
  });
}
