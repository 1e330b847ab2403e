import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { blocksIn } from '../../../support/snippets.js';

const GUIDE = 'docs/guides/one-job-per-key.md';

it.for([
  { language: 'sql', page: GUIDE, file: 'examples/queues/schema.sql' },
  { language: 'ts', page: GUIDE, file: 'examples/bullmq/worker.ts' },
  { language: 'python', page: 'examples/celery/README.md', file: 'examples/celery/tasks.py' },
  { language: 'go', page: 'examples/asynq/README.md', file: 'examples/asynq/worker/main.go' },
  { language: 'java', page: 'docs/guides/spring.md', file: 'examples/spring/README.md' },
])('the $language blocks of $page are parts of $file', ({ language, page, file }) => {
  const blocks = blocksIn(readFileSync(page, 'utf8'), language);
  expect(blocks).not.toEqual([]);
  for (const block of blocks) expect(readFileSync(file, 'utf8')).toContain(block);
});
