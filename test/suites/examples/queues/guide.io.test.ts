import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { blocksIn } from '../../../support/snippets.js';

it.for([
  { language: 'sql', file: 'examples/queues/schema.sql' },
  { language: 'ts', file: 'examples/bullmq/worker.ts' },
  { language: 'python', file: 'examples/celery/tasks.py' },
  { language: 'go', file: 'examples/asynq/worker/main.go' },
])('the $language blocks of the guide are parts of $file', ({ language, file }) => {
  const blocks = blocksIn(readFileSync('docs/guides/one-job-per-key.md', 'utf8'), language);
  expect(blocks).not.toEqual([]);
  for (const block of blocks) expect(readFileSync(file, 'utf8')).toContain(block);
});
