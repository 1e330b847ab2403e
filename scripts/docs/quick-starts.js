/** Copies the passages that the quick starts have in common from the Python page, so that each page is complete. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../build/prepare.js';

const SOURCE = 'docs/start/python.md';
const COPIES = ['typescript', 'go', 'java'].map((name) => `docs/start/${name}.md`);
const PASSAGE = /<!-- shared ([\w-]+):[^]*?<!-- end \1 -->/g;

/** @returns {Record<string, Buffer>} the content of each file, by its path */
export function quickStartFiles() {
  const passages = new Map([...read(SOURCE).matchAll(PASSAGE)].map(([text, name]) => [name, text]));
  return Object.fromEntries(
    COPIES.map((page) => {
      const text = read(page).replace(PASSAGE, (_, /** @type {string} */ name) => {
        const passage = passages.get(name);
        if (passage === undefined) throw new Error(`${page} uses the passage "${name}"; mark it in ${SOURCE}`);
        return passage;
      });
      return [page, Buffer.from(text)];
    }),
  );
}

/** @param {string} page */
function read(page) {
  return readFileSync(join(root, page), 'utf8');
}
