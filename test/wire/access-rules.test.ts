/** Access rules as format 19 stores them. That format's data directories have none, because their tests call anonymously. */
import { expect, it } from 'vitest';
import { decodeSummary } from '../../src/wire/record/cluster.js';
import { decodeCommand } from '../../src/wire/record/command.js';

// Never edit these bytes: users have such data.
const COMMAND =
  'CAmKAbYBCpEBCgJkMRIXCgd0b2tlbjphEAAYASAAKgJoLzICci8SEAoIand0Omk6by8QARgAIAEaFQoIc2hhMjU2OjESB3Rva2VuOmEYBRoTCghzaGEyNTY6MhIHdG9rZW46YSIRCgFpEgNpc3MaA2F1ZCICL2siIQoBahIEaXNzMhoDYXVkKglodHRwczovL3UyAi9jOgIvdBIgMTExMTExMTExMTExMTExMTExMTExMTExMTExMTExMTE=';
const SUMMARY =
  'CAkQABgAIgoIARACGAMgBCgFKAAyuAEKkQEKAmQxEhcKB3Rva2VuOmEQABgBIAAqAmgvMgJyLxIQCghqd3Q6aTpvLxABGAAgARoVCghzaGEyNTY6MRIHdG9rZW46YRgFGhMKCHNoYTI1NjoyEgd0b2tlbjphIhEKAWkSA2lzcxoDYXVkIgIvayIhCgFqEgRpc3MyGgNhdWQqCWh0dHBzOi8vdTICL2M6Ai90EAcaIDExMTExMTExMTExMTExMTExMTExMTExMTExMTExMTEx';

const sources = ['1'.repeat(32)];
const rules = {
  digest: 'd1',
  entries: [
    { name: 'token:a', isPrefix: false, operator: true, backup: false, holder: ['h/'], reader: ['r/'] },
    { name: 'jwt:i:o/', isPrefix: true, operator: false, backup: true, holder: [], reader: [] },
  ],
  tokens: [
    { hash: 'sha256:1', principal: 'token:a', expiresAt: 5 },
    { hash: 'sha256:2', principal: 'token:a' },
  ],
  issuers: [
    { name: 'i', issuer: 'iss', audience: 'aud', jwksFile: '/k' },
    { name: 'j', issuer: 'iss2', audience: 'aud', jwksUrl: 'https://u', caFile: '/c', tokenFile: '/t' },
  ],
};

it('are read from the log', () => {
  expect(decodeCommand(Buffer.from(COMMAND, 'base64'))).toEqual({ type: 'adoptAccess', rules, sources });
});

it('are read from a snapshot', () => {
  expect(decodeSummary(Buffer.from(SUMMARY, 'base64')).access).toEqual({ rules, since: 7, sources });
});
