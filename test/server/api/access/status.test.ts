import { expect, it } from 'vitest';
import type { GetStatusAnswer } from '../../../../src/base/api.js';
import { statusFor } from '../../../../src/server/api/access/status.js';

const limitChecks = ['team/job', 'secret/job', 'team2/job'].map((domain) => ({ domain }));
const own = { type: 'getStatus', alarms: [], limitChecks };
const status = { ...own, peers: [{ type: 'answered', node: 'n2', status: own }] } as unknown as GetStatusAnswer;
const domainsIn = (shown: GetStatusAnswer): string[] => JSON.stringify(shown).match(/\w+\/job/g) ?? [];

it.each(['team/', 'team'])(
  "shows a reader of %s only its own monitored domains, also in the peers' statuses",
  (prefix) => {
    const roles = new Map([['reader', { operator: false, backup: false, holder: [], reader: [prefix] }]]);
    const shown = statusFor({ roles, tokens: new Map(), issuers: [] }, 'reader', status);
    expect(domainsIn(shown)).toEqual(['team/job', 'team/job']);
    expect(shown.caller?.readablePrefixes).toEqual(['team/']);
  },
);
