// @module-tag extended
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Domain, RequestId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { FinishedRequests } from '../../../src/core/lease/finished.js';
import type { FinishedRequest } from '../../../src/core/lease/types.js';
import * as any from '../../wire/arbitraries.js';

const BASE = 1_796_000_000_000_000;

/** Seven domains share each token, and tokens that are 2^32 apart have the same hash. */
function numbered(n: number, fields: FinishedRequest): FinishedRequest {
  const grant = Math.floor(n / 7);
  return {
    ...fields,
    requestId: `request ${n}` as RequestId,
    domain: `d${n % 7}` as Domain,
    token: fields.token === undefined ? undefined : ((BASE + (grant >> 1) + (grant % 2) * 2 ** 32) as Revision),
  };
}

it('the finished requests behave like an array that is searched', async () => {
  const actions = fc.array(fc.nat(11), { maxLength: 300, size: 'max' });
  const property = fc.property(
    fc.array(any.finishedRequest, { minLength: 8, maxLength: 8 }),
    actions,
    (samples, list) => {
      const finished = new FinishedRequests();
      const pushed: FinishedRequest[] = [];
      const model: FinishedRequest[] = [];
      for (const [n, action] of list.entries()) {
        const sample = samples[action];
        if (sample !== undefined) {
          const request = numbered(n, sample);
          for (const target of [finished, pushed, model]) target.push(request);
        } else if (model.shift() !== undefined) finished.shift();
      }
      expect(finished.slice(0)).toEqual(model);
      const positions = Array.from({ length: model.length + 2 }, (_, at) => at - 1);
      expect(positions.map((at) => finished.finishedAt(at))).toEqual(positions.map((at) => model[at]?.finishedAt));
      const kept = pushed.map((request) => (model.includes(request) ? request : undefined));
      expect(pushed.map(({ requestId }) => finished.byId(requestId))).toEqual(kept);
      const leases = pushed.map(({ domain, token = 0 as Revision }) => [domain, token] as const);
      const granted = kept.map((request) => (request?.token === undefined ? undefined : request));
      expect(leases.map((lease) => finished.byLease(...lease))).toEqual(granted);
      expect(leases.map((lease) => finished.leaseEndedAt(...lease))).toEqual(granted.map((each) => each?.finishedAt));
    },
  );
  await fc.assert(property, { numRuns: 50 });
});
