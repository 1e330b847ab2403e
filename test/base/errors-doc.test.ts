import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { ERRORS } from '../../src/base/errors.js';
import { markdownTable } from '../support/markdown.js';

const PAGE = fileURLToPath(new URL('../../docs/errors.md', import.meta.url));
const CODES: Readonly<Record<number, string>> = {
  3: 'INVALID_ARGUMENT',
  4: 'DEADLINE_EXCEEDED',
  5: 'NOT_FOUND',
  7: 'PERMISSION_DENIED',
  8: 'RESOURCE_EXHAUSTED',
  9: 'FAILED_PRECONDITION',
  13: 'INTERNAL',
  14: 'UNAVAILABLE',
  16: 'UNAUTHENTICATED',
};
const BETWEEN = /(<!-- errors:.*?-->\n)(.*?)(<!-- \/errors -->)/s;

function errorTable(): string {
  const rows = Object.entries(ERRORS).map(([reason, { code, retryable, outcome, remedy }]) => [
    `\`${reason}\``,
    CODES[code] ?? String(code),
    retryable ? 'yes' : 'no',
    outcome,
    remedy,
  ]);
  return markdownTable([['reason', 'gRPC code', 'retry', 'outcome', 'what to do'], ...rows]);
}

describe('docs/errors.md', () => {
  const text = readFileSync(PAGE, 'utf8');

  it('has the same error table as the code (UPDATE_DOCS=1 writes it)', () => {
    if (process.env['UPDATE_DOCS'] === '1') writeFileSync(PAGE, text.replace(BETWEEN, `$1${errorTable()}$3`));
    else expect(BETWEEN.exec(text)?.[2]).toBe(errorTable());
  });
});
