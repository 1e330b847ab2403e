import { expect, it } from 'vitest';
import type { GetStatusAnswer } from '../../../src/base/api.js';
import { requestedParts, statusFor } from '../../../src/server/access/status.js';

const limitChecks = ['team/job', 'secret/job'].map((domain) => ({ domain }));
const own = { type: 'getStatus', alarms: [], limitChecks, members: [{ verdict: { condition: 'stuck' } }] };
const status = { ...own, peers: [{ type: 'answered', node: 'n2', status: own }] } as unknown as GetStatusAnswer;
const domainsIn = (shown: GetStatusAnswer): string[] => JSON.stringify(shown).match(/\w+\/job/g) ?? [];

it("shows a reader only its own monitored domains, also in the peers' statuses", () => {
  const roles = new Map([['reader', { operator: false, backup: false, holder: [], reader: ['team/'] }]]);
  const shown = statusFor({ roles, tokens: new Map(), issuers: [] }, 'reader', status);
  expect(domainsIn(shown)).toEqual(['team/job', 'team/job']);
});

it('sends the limit checks only on request', () => {
  expect(domainsIn(requestedParts(status, { type: 'getStatus', includeWarnings: true }))).toEqual([]);
  expect(domainsIn(requestedParts(status, { type: 'getStatus', includeLimitChecks: true }))).toHaveLength(4);
});

it('tells of a shutdown and of a grant freeze only on request', () => {
  const full = { ...status, stopping: true, grantFreezeLeftMs: 5 };
  expect(requestedParts(full, { type: 'getStatus' })).not.toHaveProperty('stopping');
  expect(requestedParts(full, { type: 'getStatus' })).not.toHaveProperty('grantFreezeLeftMs');
  const asked = requestedParts(full, { type: 'getStatus', includeStopping: true, includeGrantFreeze: true });
  expect(asked).toMatchObject({ stopping: true, grantFreezeLeftMs: 5 });
});

it("sends the verdicts only on request, also in the peers' statuses", () => {
  const verdictsIn = (shown: GetStatusAnswer) => JSON.stringify(shown).match(/stuck/g) ?? [];
  expect(verdictsIn(requestedParts(status, { type: 'getStatus' }))).toHaveLength(0);
  expect(verdictsIn(requestedParts(status, { type: 'getStatus', includeVerdicts: true }))).toHaveLength(2);
});
