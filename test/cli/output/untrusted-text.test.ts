/** The command line prints clients' text as text and accepts every name it shows. */
import { describe, expect, it } from 'vitest';
import type { Answer } from '../../../src/base/api.js';
import { table } from '../../../src/cli/output/table.js';
import { errorWith } from '../../../src/client/errors.js';
import { domainChange } from '../../../src/client/views.js';
import { ENDED, LEASE, type Replies, run, TOKEN } from '../kit.js';

const HOSTILE = 'w\u001b[31m\u009b\u202e\r\ntoken  1';
const ESCAPED = String.raw`w\u001b[31m\u009b\u202e\r\ntoken  1`;
const lease = { ...LEASE, holder: HOSTILE, metadata: [[HOSTILE, HOSTILE]] as const };
const ended = { ...ENDED, by: HOSTILE, note: HOSTILE };
const view = { domain: lease.domain, lease, leftMs: 1, queueLength: 1, coolDownLeftMs: 0 };

const replies: Replies = (call) => {
  const answers: Partial<Record<string, Answer>> = {
    get: { type: 'get', ...view, waiters: [{ holder: HOSTILE, metadata: lease.metadata, queuedAtUnixMs: 0 }] },
    list: { type: 'list', domains: [view], next: '' },
    verify: { type: 'verify', outcome: { type: 'ended', ended } },
    renew: { type: 'renew', results: [{ type: 'ended', ended }] },
    acquire: {
      type: 'acquire',
      requestId: 'r' as never,
      outcome: { type: 'notGranted', reason: 'held', current: lease, queueLength: 0, coolDownLeftMs: 0 },
    },
  };
  return answers[call.type] ?? errorWith('INTERNAL', HOSTILE);
};

async function* observations() {
  const revision = LEASE.token;
  const changes = [
    domainChange({ type: 'granted', revision, lease }),
    domainChange({ type: 'ended', revision, ended, atUnixMs: 0 }),
  ];
  yield await Promise.resolve({ revision: BigInt(revision), changes });
}

describe.each(['', ' --json'])('control characters are escaped%s', (flag) => {
  it.each(['get d', 'list', 'watch', 'acquire d', `verify d ${TOKEN}`, `renew d ${TOKEN}`, `release d ${TOKEN}`])(
    'by %s',
    async (line) => {
      const { out, err } = await run(line + flag, replies, {}, observations);
      expect(out + err).toContain(ESCAPED);
      expect(out + err).not.toMatch(/[^\P{C}\n]|^token {2}1$/mu);
    },
  );
});

it('escaped JSON keeps its meaning', async () => {
  expect(JSON.parse((await run('get d --json', replies)).out)).toMatchObject({ lease: { holder: HOSTILE } });
});

it("a rejected acquire does not show the holder's token", async () => {
  const { code, out, err } = await run('acquire d', replies);
  expect(code).toBe(1);
  expect(out).toMatch(/^held by /m);
  expect(out + err).not.toContain(TOKEN);
});

it.each(['get gpu#0', 'renew gpu#0 1', 'verify gpu#0 1', 'release gpu#0 1', 'force-release gpu#0 1 --note n'])(
  'a slot is a valid name in: %s',
  async (line) => {
    expect(JSON.stringify((await run(line, replies)).calls)).toContain('"domain":"gpu#0"');
  },
);

it('a table may have more rows than a function may have arguments', () => {
  const rows = Array.from({ length: 200_000 }, () => ['x']);
  expect(table([{ title: 'domain' }], rows, false).split('\n')).toHaveLength(200_001);
});
