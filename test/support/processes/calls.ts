import { randomUUID } from 'node:crypto';
import type { AcquireCall } from '../../../src/base/api.js';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import { ZERO_REVISION } from '../../../src/base/revision.js';
import { PLAIN } from '../answers.js';

/** An Acquire for a minute, with a new request id. */
export function acquireOf(domain: string, more: Partial<AcquireCall> = {}): AcquireCall {
  return {
    type: 'acquire',
    domain: domain as Domain,
    requestId: randomUUID() as RequestId,
    holder: 'test',
    ttlMs: 60_000,
    metadata: [],
    ...PLAIN,
    seenRevision: ZERO_REVISION,
    ...more,
  };
}
