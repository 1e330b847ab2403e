/** The classes of errors, their codes, and the table of them in docs/errors.md. */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { ERRORS, type Reason } from '../../src/base/errors.js';
import { CLIENT_ERRORS } from '../../src/client/error-codes.js';
import {
  CompactedError,
  errorWith,
  type FencepostError,
  LeaseLostError,
  NotGrantedError,
  rewrapError,
} from '../../src/client/errors.js';
import * as main from '../../src/client/index.js';
import { markdownTable } from '../support/markdown.js';

const PAGE = fileURLToPath(new URL('../../docs/errors.md', import.meta.url));
const BETWEEN = /(<!-- client errors:.*?-->\n)(.*?)(<!-- \/client errors -->)/s;

type OwnCode = keyof typeof CLIENT_ERRORS;

function example(code: OwnCode): FencepostError {
  switch (code) {
    case 'NOT_GRANTED':
      return new NotGrantedError('d', 'held', undefined, 0);
    case 'LEASE_LOST':
      return new LeaseLostError('d', 7n, undefined);
    case 'COMPACTED':
      return new CompactedError(7n, 9n, 'it was long ago');
    case 'OLD_CLUSTER':
    case 'ABORTED':
    case 'CLOSED':
    case 'UNREACHABLE':
    case 'UNEXPECTED_ANSWER':
    case 'INVALID_OPTIONS':
      return errorWith(code, 'text');
  }
}

describe('an error', () => {
  it.each(Object.keys(CLIENT_ERRORS) as OwnCode[])('%s has a class of its own, which the package exports', (code) => {
    const error = example(code);
    const { name, outcome, retryable } = CLIENT_ERRORS[code];
    expect(error).toMatchObject({ code, name, outcome, retryable });
    expect(error).toBeInstanceOf(main.FencepostError);
    expect(error).toBeInstanceOf(main[name]);
    expect(error.constructor).toBe(main[name]);
    expect(String(error)).toMatch(new RegExp(`^${name}: `));
  });

  it.each(Object.keys(ERRORS) as Reason[])('%s, which a node reports, is a ClusterError', (code) => {
    const error = errorWith(code, 'text');
    const { outcome, retryable } = ERRORS[code];
    expect(error).toMatchObject({ code, name: 'ClusterError', outcome, retryable });
    expect(error).toBeInstanceOf(main.ClusterError);
  });

  it('keeps its class and code when it is rewrapped', () => {
    const first = errorWith('UNREACHABLE', 'one', { outcome: 'not-done' });
    const again = rewrapError(first, 'two', { outcome: 'unknown', cause: first });
    expect(again).toBeInstanceOf(main.UnreachableError);
    expect(again).toMatchObject({ code: 'UNREACHABLE', message: 'two', outcome: 'unknown', cause: first });
  });

  it('belongs to exactly one class', () => {
    const classes = Object.values(CLIENT_ERRORS).map(({ name }) => main[name]);
    for (const code of Object.keys(CLIENT_ERRORS) as OwnCode[]) {
      expect(classes.filter((one) => example(code) instanceof one)).toHaveLength(1);
    }
  });
});

/** The name of each error in Python, Go and Java. */
const OTHER_NAMES: Readonly<Record<OwnCode, readonly [string, string, string]>> = {
  NOT_GRANTED: ['NotGrantedError', 'ErrNotGranted', 'NotGrantedException'],
  LEASE_LOST: ['LeaseLostError', 'ErrLost', 'LeaseLostException'],
  OLD_CLUSTER: ['UnexpectedResponseError', '*Error', 'FencepostException'],
  COMPACTED: ['CompactedError', '*Error', 'FencepostException'],
  ABORTED: ['AbortedError', 'ctx.Err()', 'InterruptedException'],
  CLOSED: ['ClosedError', 'ErrClosed', 'FencepostException'],
  UNREACHABLE: ['UnreachableError', '*Error', 'FencepostException'],
  UNEXPECTED_ANSWER: ['UnexpectedResponseError', '*Error', 'FencepostException'],
  INVALID_OPTIONS: ['InvalidOptionsError', '*Error', 'IllegalArgumentException'],
};
const asCode = (name: string): string => `\`${name}\``;

describe('docs/errors.md', () => {
  it("lists the client's errors as the code defines them (UPDATE_DOCS=1 writes the table)", () => {
    const text = readFileSync(PAGE, 'utf8');
    const rows = Object.entries(CLIENT_ERRORS).map(([code, { name, retryable, outcome, meaning }]) => [
      ...[code, name, ...OTHER_NAMES[code as OwnCode]].map(asCode),
      retryable ? 'yes' : 'no',
      outcome,
      meaning,
    ]);
    const fromCluster = ['ClusterError', 'ClusterError', '*Error', 'FencepostException'].map(asCode);
    const table = markdownTable([
      ['code', 'TypeScript', 'Python', 'Go', 'Java', 'retry', 'outcome', 'what happened'],
      ...rows,
      ['a reason above', ...fromCluster, 'varies', 'varies', 'A node reported an error.'],
    ]);
    if (process.env['UPDATE_DOCS'] === '1') writeFileSync(PAGE, text.replace(BETWEEN, `$1${table}$3`));
    else expect(BETWEEN.exec(text)?.[2]).toBe(table);
  });
});
