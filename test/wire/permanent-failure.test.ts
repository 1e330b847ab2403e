import { expect, it } from 'vitest';
import { failure, type Failure } from '../../src/base/errors.js';
import { errorFromFailure, rewrapError } from '../../src/client/errors.js';
import { decodeForwardedResult, encodeForwardedResult } from '../../src/wire/peer/forward.js';
import { failureFromTrailers, failureToStatus } from '../../src/wire/public/status.js';

const PERMANENT: Failure = { ...failure('QUOTA_EXCEEDED', 'full'), permanent: true };

it('a member forwards the mark', () => {
  const sent = { id: 1, result: { type: 'failure', failure: PERMANENT } } as const;
  expect(decodeForwardedResult(encodeForwardedResult(sent))).toEqual(sent);
});

it('the trailers have the mark, and the delay that paces older clients', () => {
  const { message, trailers } = failureToStatus(PERMANENT);
  const get = (key: string) => trailers.filter(([name]) => name === key).map(([, value]) => value);
  expect(failureFromTrailers(message, { get })).toEqual({ failure: PERMANENT, retryDelayMs: 1_000 });
});

it('the error is not retryable, even after an attempt with an unknown outcome', () => {
  const error = rewrapError(errorFromFailure(PERMANENT, 'n1'), 'full', { outcome: 'unknown' });
  expect(error).toMatchObject({ code: 'QUOTA_EXCEEDED', retryable: false });
});
