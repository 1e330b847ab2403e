/** Generates the tables of docs/errors.md from the error tables of the server and of the client. */
import { status } from '@grpc/grpc-js';
import { ERRORS } from '../../../src/base/errors.js';
import { CLIENT_ERRORS } from '../../../src/client/error-codes.js';
import { draftPage } from './page.js';
import { asCode, asProse, markdownTable } from '../../../test/support/markdown.js';
import type { Draft } from '../../../test/suites/records/record.js';

type OwnCode = keyof typeof CLIENT_ERRORS;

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

function clusterErrors(): string {
  const rows = Object.entries(ERRORS).map(([reason, { code, retryable, outcome, remedy }]) => [
    `${asCode(reason)} (${String(status[code])})`,
    retryable ? 'yes' : 'no',
    outcome,
    asProse(remedy),
  ]);
  return markdownTable([['Reason and gRPC code', 'Retry', 'Outcome', 'What to do'], ...rows]);
}

function clientErrors(): string {
  const errors = Object.entries(CLIENT_ERRORS);
  const meanings = errors.map(([code, { retryable, outcome, meaning }]) => [
    asCode(code),
    retryable ? 'yes' : 'no',
    outcome,
    asProse(meaning),
  ]);
  const names = errors.map(([code, { name }]) => [code, name, ...OTHER_NAMES[code as OwnCode]].map(asCode));
  const fromCluster = ['ClusterError', 'ClusterError', '*Error', 'FencepostException'].map(asCode);
  return (
    markdownTable([['Code', 'Retry', 'Outcome', 'Meaning'], ...meanings]) +
    markdownTable([
      ['Code', 'TypeScript', 'Python', 'Go', 'Java'],
      ...names,
      ['Any reason from a node', ...fromCluster],
    ])
  );
}

export function draftErrors(): Promise<Draft> {
  return draftPage('docs/errors.md', { errors: clusterErrors(), 'client errors': clientErrors() });
}
