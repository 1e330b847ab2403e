import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { blocksIn } from '../../../support/snippets.js';

const withoutIndentation = (code: string): string => code.replace(/^[\t ]+/gm, '');

it.for([
  { language: 'python', folder: 'fastapi', files: ['main.py'] },
  { language: 'go', folder: 'nethttp', files: ['main.go', 'service.go'] },
  {
    language: 'ts',
    folder: 'nextjs',
    files: ['lib/fencepost.ts', 'lib/report.ts', 'app/accounts/[id]/deposits/route.ts'],
  },
])('the $language blocks of the guide are parts of examples/$folder', ({ language, folder, files }) => {
  const source = files.map((file) => readFileSync(`examples/${folder}/${file}`, 'utf8')).join('');
  const blocks = blocksIn(readFileSync('docs/guides/web.md', 'utf8'), language);
  expect(blocks).toHaveLength(3);
  for (const block of blocks) expect(withoutIndentation(source)).toContain(withoutIndentation(block));
});
