/** The classes of errors and their codes. */
import { describe, expect, it } from 'vitest';
import { ERRORS, failure, type Reason } from '../../src/base/errors.js';
import { CLIENT_ERRORS } from '../../src/client/error-codes.js';
import {
  CompactedError,
  errorFromFailure,
  errorWith,
  type FencepostError,
  LeaseLostError,
  NotGrantedError,
  rewrapError,
} from '../../src/client/errors.js';
import * as main from '../../src/client/index.js';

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

  it('about a full prefix quota gives no advice about semaphores', () => {
    const full = failure('QUOTA_EXCEEDED', 'prefix p/ has reached its limit of leases: 1');
    const { message } = errorFromFailure(full, 'n1:7101');
    expect(message).toContain('raise the limit');
    expect(message).not.toContain('semaphore');
  });

  it('belongs to exactly one class', () => {
    const classes = Object.values(CLIENT_ERRORS).map(({ name }) => main[name]);
    for (const code of Object.keys(CLIENT_ERRORS) as OwnCode[]) {
      expect(classes.filter((one) => example(code) instanceof one)).toHaveLength(1);
    }
  });
});
