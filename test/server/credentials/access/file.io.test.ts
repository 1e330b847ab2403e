/** Which access files are rejected, how a node reloads its file, and what it logs. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { NodeId } from '../../../../src/base/ids.js';
import {
  DENIAL_INTERVAL_MS,
  DenialLog,
  MAX_DENIAL_LINES,
} from '../../../../src/server/credentials/access/denial-log.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { parsePolicy } from '../../../../src/server/credentials/access/parse.js';
import { loadConfig } from '../../../../src/server/config/load.js';
import type { NodeConfig } from '../../../../src/server/config/types.js';
import { createLog, type LogFields } from '../../../../src/server/log/log.js';
import type { Denial } from '../../../../src/core/replica/types.js';
import type { Identity } from '../../../../src/server/api/access/identity.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { configOf } from '../../config/kit.js';
import { openAccess } from './kit.js';

const { token, hash } = newBearerToken();
const APP = { name: 'app', tokenHashes: [hash], reader: [''] };
const expiring = (expires: unknown): object => ({ ...APP, tokenHashes: [{ hash, expires }] });
const HUGE = Array.from({ length: 200 }, (_, at) => ({
  subject: `CN=${at}`,
  holder: Array(100).fill('a'.repeat(200)) as string[],
}));
const CONFIG = configOf('n1' as NodeId, '', '127.0.0.1:1', '127.0.0.1:2');
const fileOf = (...principals: unknown[]): string => JSON.stringify({ principals }, undefined, 2);

function capturedLog() {
  const lines: LogFields[] = [];
  const note = (level: string) => (message: string, fields?: LogFields) =>
    void lines.push({ level, message, ...fields });
  return { lines, log: { ...createLog('error', {}), warn: note('warn'), error: note('error'), audit: note('audit') } };
}

function open(text: string | Buffer, more: Partial<NodeConfig> = {}, name = 'access.json') {
  const path = join(temporaryFolder(), name);
  writeFileSync(path, text);
  const { lines, log } = capturedLog();
  const { access, file } = openAccess({ ...CONFIG, accessFile: path, ...more }, log);
  const reload = async (): Promise<void> => {
    await file.poll();
    await file.poll();
  };
  /** Asks the access control about a status call that seems to come from `peer`. No connection is made. */
  const ask = (authorization = `Bearer ${token}`, peer = '127.0.0.1:5'): string => {
    const identity = access.control.identify({ peer, authorization, certificate: undefined }) as Identity;
    return access.control.check(identity, { type: 'getStatus' })?.message ?? 'allowed';
  };
  return { path, access, file, lines, reload, ask };
}

describe('an access file', () => {
  it.each([
    ['nothing', '', /access is empty/],
    ['half of its text', fileOf(APP).slice(0, 60), /access:5:\d+: the file is not JSON/],
    ['a bare token', `{"principals": [${token}]}`, /not JSON/],
    ['a token as an alias', `principals: *${token}`, /Unresolved alias/],
    ['a list at the top', '[]', /must contain one JSON object or YAML mapping of the form \{"principals"/],
    ['a no-break space', 'principals:\n\u00a0 - subject: CN=a', /access:2:1: unexpected character U\+00A0/],
    ['a blank prefix', 'principals:\n- subject: CN=a\n  holder:\n  -\n', /access:4:\d+: .*holder\[0\] must be/],
    ['an expiry without a zone', fileOf(expiring('2030-01-01T00:00:00')), /expires must be a time/],
    ['an expiry on no real day', fileOf(expiring('2030-02-30T00:00:00Z')), /expires must be a time/],
    ['half of a character', fileOf({ subject: 'CN=\ud800' }), /subject must be a certificate subject/],
    ['a blank expiry', fileOf(expiring(null)), /expires must be a time/],
    ['no principals', '{}', /principals must be a list/],
    ['a misspelt role', fileOf({ ...APP, holders: ['a'] }), /principals\[0\] has the unknown field "holders"/],
    ['a token as a field', fileOf({ ...APP, [token]: 1 }), /unknown field "fpbt_\*\*\*"/],
    ['a token as its hash', fileOf({ ...APP, tokenHashes: [token] }), /tokenHashes\[0\].hash must be .* not the token/],
    ['a token as its name', fileOf({ ...APP, name: token }), /name must be .* not a token/],
    ['one prefix for a list', fileOf({ ...APP, holder: 'a/' }), /holder must be a list/],
    ['a wildcard', fileOf({ ...APP, holder: ['a/*'] }), /holder\[0\] must be the start of a domain/],
    ['two prefixes in one string', fileOf({ ...APP, holder: ['a/,b/'] }), /segments of \[A-Za-z0-9/],
    ['a slot as a prefix', fileOf({ ...APP, reader: ['gpu#1'] }), /reader\[0\] must be the start of a domain/],
    ['too many prefixes', fileOf({ ...APP, reader: Array<string>(101).fill('a') }), /at most 100 prefixes/],
    ['prefixes for an operator', fileOf({ ...APP, operator: ['a/'] }), /operator must be true or false/],
    ['a subject that names a token', fileOf({ subject: 'token:app' }), /subject must be a certificate subject/],
    ['a subject with a token', fileOf({ ...APP, subject: 'CN=a' }), /either subject, or name and tokenHashes/],
    ['a name without hashes', fileOf({ name: 'app' }), /either subject, or name and tokenHashes/],
    ['only roles', fileOf({ operator: true }), /either subject, or name and tokenHashes/],
    ['a principal twice', fileOf({ subject: 'CN=a' }, { subject: 'CN=a' }), /\[1\] repeats an earlier principal/],
    ['a hash twice', fileOf(APP, { ...APP, name: 'b' }), /\[1\] repeats a token hash/],
    [
      'a field twice',
      '{"principals":[{"subject":"CN=\\"{","operator":false,\n"operator":true}]}',
      /access:2:1: this field is repeated/,
    ],
    ['endless problems', fileOf(...Array<number>(30).fill(1)), /10 more problems/],
  ])('with %s is rejected, and no message shows a token', (_, text, problem) => {
    const parsed = parsePolicy('access', Buffer.from(text));
    const problems = 'problems' in parsed ? parsed.problems.join('; ') : '';
    expect(problems).toMatch(problem);
    expect(problems).not.toContain(token.slice(0, 9));
  });

  const yaml = `# Apps.\nprincipals:\n- name: app\n  reader: ['']\n  operator: false\n  tokenHashes:\n  - ${hash}\n`;

  it.each([
    ['a byte order mark', 'a.json', `\ufeff${fileOf(APP)}`],
    ['a comment and a trailing comma', 'a.json', fileOf(APP).replace('}\n  ]', '}, // the shop\n]')],
    ['principals without roles or tokens', 'a.json', fileOf({ subject: 'CN=a' }, { name: 'b', tokenHashes: [] }, APP)],
    ['YAML', 'a.yaml', yaml],
    ['bare carriage returns', 'a.yaml', yaml.replaceAll('\n', '\r')],
    ['a list whose last item was taken out', 'a.yaml', `${yaml}  holder:\n  # - a/\n`],
  ])('with %s equals the clean file', (_, name, text) => {
    const { file, ask } = open(text, {}, name);
    expect([ask(), file.rules.digest]).toEqual(['allowed', open(fileOf(APP)).file.rules.digest]);
  });

  it('has a digest that changes with every right, but not with their order', () => {
    const digestOf = (change: object): string => open(fileOf({ ...APP, ...change })).file.rules.digest;
    const changes = [
      {},
      { name: 'b' },
      { backup: true },
      { holder: [''] },
      { tokenHashes: [] },
      expiring('2030-01-01T00:00:00Z'),
    ];
    expect(new Set(changes.map(digestOf)).size).toBe(changes.length);
    expect(digestOf({ holder: ['a/', 'b/'] })).toBe(digestOf({ holder: ['b/', 'a/'] }));
  });

  it('causes a warning for each subject that cannot match', () => {
    const warns = (subject: string): boolean =>
      open(fileOf({ subject }), { clientCaFile: 'ca.pem' }).lines.some(({ level }) => level === 'warn');
    const wrong = [
      'O=Shop, CN=a',
      'cn=a',
      'O=Shop/CN=a',
      'CN=a ',
      'O=Shop, Inc.',
      'O="Shop"',
      'CN=a,E=a@b',
      'CN=a+OU=b',
    ];
    const right = ['O=Shop\\, Inc.,CN=a b', 'CN=a + OU=b', 'CN=*.a/b,emailAddress=a@b', '1.2.3=a=b', 'CN=a\\ '];
    expect([...wrong, ...right].filter(warns)).toEqual(wrong);
  });

  it('that is known to be complete is loaded at the first poll', async () => {
    const { path, file, ask } = open(fileOf());
    writeFileSync(path, fileOf(APP));
    await file.poll(true);
    expect(ask()).toBe('allowed');
  });

  it('whose rules do not fit into a message between the nodes is rejected', () => {
    expect(() => open(fileOf(...HUGE))).toThrow(/the rules take \d+ bytes, and the limit is 3145728/);
  });

  it('that is invalid or missing prevents the start', () => {
    expect(() => open('{}')).toThrow(/accessFile \(.*access.json\) cannot be used/);
    const accessFile = join(temporaryFolder(), 'missing.json');
    expect(() => openAccess({ ...CONFIG, accessFile }, capturedLog().log)).toThrow(/cannot be read: ENOENT/);
  });

  it('that breaks or disappears is logged once each, and the last valid one stays in use', async () => {
    const { path, file, lines, reload, ask } = open(fileOf(APP));
    writeFileSync(path, '{');
    await reload();
    await reload();
    rmSync(path);
    await reload();
    expect([ask(), file.reloadFailing]).toEqual(['allowed', true]);
    writeFileSync(path, fileOf());
    await file.poll();
    expect(ask()).toBe('allowed');
    await file.poll();
    expect([ask(), file.reloadFailing]).toEqual(['the bearer token is not in the access file', false]);
    expect(lines).toMatchObject([
      { level: 'audit', message: 'access file loaded', principals: 1 },
      { level: 'error', faults: expect.stringContaining('not JSON') as string },
      { level: 'error', faults: expect.stringContaining('ENOENT') as string },
      { level: 'audit', message: 'access file loaded', principals: 0 },
      { level: 'audit', message: 'access denied' },
    ]);
  });

  it('with subjects causes a warning on a node that asks for no certificates', () => {
    const text = fileOf({ subject: 'CN=a' });
    expect(open(text).lines.map(({ level }) => level)).toEqual(['audit', 'warn']);
    expect(open(text, { clientCaFile: 'ca.pem' }).lines.map(({ level }) => level)).toEqual(['audit']);
  });

  it('needs TLS on a peer port that other machines can reach', () => {
    const load = (peerAddress: string) => () =>
      loadConfig({
        file: undefined,
        environment: {},
        flags: {
          cluster: 'c',
          nodeId: 'n1',
          dataDir: 'd',
          members: 'n1=a:1',
          insecure: true,
          accessFile: 'a',
          peerAddress,
        },
      });
    expect(load('0.0.0.0:7201')).toThrow(/accessFile needs peerCertFile/);
    expect(load('127.0.0.1:7201')).not.toThrow();
  });
});

describe('a bearer token', () => {
  it('is accepted in plaintext only over loopback', () => {
    const { ask } = open(fileOf(APP));
    for (const peer of ['::1:5', '::ffff:127.0.0.1:5']) expect(ask(undefined, peer)).toBe('allowed');
    for (const peer of ['192.0.2.1:5', 'unknown']) expect(ask(undefined, peer)).toMatch(/only over TLS or loopback/);
    expect(open(fileOf(APP), { clientCertFile: 'cert.pem' }).ask(undefined, '192.0.2.1:5')).toBe('allowed');
  });

  it('is denied from its expiry on, after one warning', () => {
    onTestFinished(() => void vi.useRealTimers());
    vi.setSystemTime('2030-01-01T00:00:00Z');
    const { access, ask, lines } = open(fileOf(expiring('2030-02-01T02:00:00+02:00')));
    expect(lines).toHaveLength(1);
    vi.setSystemTime('2030-01-31T23:59:59.999Z');
    access.checkExpiries();
    access.checkExpiries();
    expect(ask()).toBe('allowed');
    expect(lines.slice(1).map(({ message }) => message)).toEqual([expect.stringContaining('token:app expires at')]);
    vi.setSystemTime(access.firstExpiry);
    expect(ask()).toContain('expired at 2030-02-01T00:00:00.000Z');
  });

  it('needs its scheme, and its hash is no substitute', () => {
    const { ask } = open(fileOf(APP));
    expect(ask(`bearer ${token}`)).toBe('allowed');
    expect(ask(token)).toMatch(/must be "Bearer" and a token/);
    expect(ask(`Bearer ${hash}`)).toMatch(/not in the access file/);
  });
});

it('a flood of denials gets a bounded number of lines, and does not hide the denials of a principal', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { lines, log } = capturedLog();
  const denials = new DenialLog(log);
  const denial: Denial = { reason: 'PERMISSION_DENIED', principal: 'CN=a', from: '::1', call: 'get', why: '' };
  for (let n = 0; n < 1_000; n++) denials.add({ ...denial, reason: 'UNAUTHENTICATED', from: `host-${n}` });
  for (let n = 0; n < 1_000; n++) denials.add({ ...denial, why: `domain-${n}` });
  vi.advanceTimersByTime(DENIAL_INTERVAL_MS);
  denials.add(denial);
  expect(lines.slice(MAX_DENIAL_LINES)).toMatchObject([
    { principal: 'CN=a', why: 'domain-0' },
    { denials: 2_000 - MAX_DENIAL_LINES - 1 },
    { principal: 'CN=a', why: '' },
  ]);
  expect(denials.totals).toEqual({ UNAUTHENTICATED: 1_000, PERMISSION_DENIED: 1_001 });
});
