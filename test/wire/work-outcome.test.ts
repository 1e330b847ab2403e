import { expect, it } from 'vitest';
import { bytesFromJson } from '../../src/wire/codec/from-json.js';
import { METHOD_OF } from '../../src/wire/public/methods.js';
import { type Parsed, parseRequest } from '../../src/wire/public/request-parse.js';

const lease = { domain: 'job', token: 7 };
const outcome = 'WORK_OUTCOME_FAILED';

function parse(fields: object): Parsed {
  const { requestDeserialize, request } = METHOD_OF.release;
  const bytes = bytesFromJson(request, { lease, ...fields });
  return parseRequest(requestDeserialize(bytes), { minTtlMs: 1, maxTtlMs: 1, defaultTtlMs: 1 });
}

it.each([
  [{}, {}],
  [
    { outcome, signal: 'SIGKILL' },
    { outcome: 'failed', signal: 'SIGKILL' },
  ],
  [{ outcome: 99 }, { outcome: 'failed' }],
])('accepts a release with %j', (fields, expected) => {
  expect(parse(fields)).toEqual({ ok: { type: 'release', lease, ...expected } });
});

it.each([
  [{ outcome, signal: 'password=1' }, 'signal must be SIG'],
  [{ outcome, signal: 'SIGKILL', exitCode: 1 }, 'set only one'],
  [{ exitCode: 1 }, 'need the outcome'],
])('rejects a release with %j', (fields, problem) => {
  expect(parse(fields)).toEqual({ problems: [expect.stringContaining(problem)] });
});
