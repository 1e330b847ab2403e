/** Generates the lists of docs/errors.md from the error tables of the server and of the client. */
import { status } from '@grpc/grpc-js';
import { ERRORS } from '../../../../src/base/errors.js';
import { CLIENT_ERRORS } from '../../../../src/client/error-codes.js';
import { draftPage } from '../../../support/generated-docs.js';
import { asCode, asProse, markdownTable } from '../../../support/markdown.js';
import type { Draft } from '../../records/record.js';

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

const listItem = (name: string, text: string): string => `- **${asCode(name)}:** ${asProse(text)}`;

function clusterErrors(): string {
  const errors = Object.entries(ERRORS);
  const rows = errors.map(([reason, { code, retryable, outcome }]) => [
    asCode(reason),
    String(status[code]),
    retryable ? 'yes' : 'no',
    outcome,
  ]);
  const table = markdownTable([['Reason', 'gRPC code', 'Retry', 'Outcome'], ...rows]);
  return table + errors.map(([reason, { remedy }]) => listItem(reason, remedy)).join('\n');
}

function clientErrors(): string {
  const errors = Object.entries(CLIENT_ERRORS);
  const rows = errors.map(([code, { name, retryable, outcome }]) => [
    ...[code, name, ...OTHER_NAMES[code as OwnCode]].map(asCode),
    retryable ? 'yes' : 'no',
    outcome,
  ]);
  const fromCluster = ['ClusterError', 'ClusterError', '*Error', 'FencepostException'].map(asCode);
  const table = markdownTable([
    ['Code', 'TypeScript', 'Python', 'Go', 'Java', 'Retry', 'Outcome'],
    ...rows,
    ['Any reason from a node', ...fromCluster, 'varies', 'varies'],
  ]);
  return table + errors.map(([code, { meaning }]) => listItem(code, meaning)).join('\n');
}

export function draftErrors(): Promise<Draft> {
  return draftPage('docs/errors.md', { errors: clusterErrors(), 'client errors': clientErrors() });
}
