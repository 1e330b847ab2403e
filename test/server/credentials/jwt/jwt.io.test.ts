/** JSON Web Tokens at the access control of one node, with keys from a file and from an HTTPS server. */
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { SignJWT, UnsecuredJWT } from 'jose';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withoutBearerTokens } from '../../../../src/base/bearer-token.js';
import type { NodeId } from '../../../../src/base/ids.js';
import { issue } from '../../../../src/cli/cert/authority.js';
import { createLog } from '../../../../src/server/log/log.js';
import type { Identity } from '../../../../src/server/api/access/identity.js';
import { SERVER, TEST_CA, UNTRUSTED_CA } from '../../../support/certificates.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { until } from '../../../support/until.js';
import { configOf } from '../../config/kit.js';
import { openAccess } from '../access/kit.js';

const keyOf = (kid: string, alg: string, { privateKey, publicKey }: Record<'privateKey' | 'publicKey', KeyObject>) => ({
  privateKey,
  header: { kid, alg },
  jwk: { ...publicKey.export({ format: 'jwk' }), kid, alg },
});
const newKey = (kid: string) => keyOf(kid, 'ES256', generateKeyPairSync('ec', { namedCurve: 'P-256' }));
const [FIRST, SECOND, STRANGER] = [newKey('1'), newKey('2'), newKey('1')];
const RSA = keyOf('rsa', 'RS256', generateKeyPairSync('rsa', { modulusLength: 2_048 }));
const EDWARDS = keyOf('ed', 'EdDSA', generateKeyPairSync('ed25519'));
const setOf = (...keys: { jwk: object }[]): string => JSON.stringify({ keys: keys.map(({ jwk }) => jwk) });

const inSeconds = (seconds: number): number => Math.floor(Date.now() / 1_000) + seconds;
const CLAIMS = { iss: 'https://id.test', aud: 'fencepost', sub: 'app', exp: inSeconds(3_600) };
const ISSUER = { name: 'id', issuer: CLAIMS.iss, audience: CLAIMS.aud };
const FROM_FILE = { ...ISSUER, jwksFile: 'keys.json' };
const sign = (claims: object = {}, header: object = {}, key = FIRST): Promise<string> =>
  new SignJWT({ ...CLAIMS, ...claims })
    .setProtectedHeader({ ...key.header, ...header })
    .sign(key.privateKey, { crit: { x: true } });
const TOKEN = await sign();

afterEach(() => {
  vi.restoreAllMocks();
});

function open(issuers: object[], files: Record<string, string> = {}, folder = temporaryFolder()) {
  const write = (name: string, text: string): void => {
    writeFileSync(join(folder, name), text);
  };
  const trust = (listed: object[]): void => {
    write('access.json', JSON.stringify({ issuers: listed, principals: [{ subject: 'jwt:id:app', reader: [''] }] }));
  };
  trust(issuers);
  const all = {
    'keys.json': setOf(FIRST, { jwk: { ...RSA.jwk, alg: undefined } }, EDWARDS),
    'ca.pem': TEST_CA.cert,
    ...files,
  };
  for (const [name, text] of Object.entries(all)) write(name, text);
  const lines: string[] = [];
  const note = (...line: unknown[]) => void lines.push(JSON.stringify(line));
  const config = { ...configOf('n1' as NodeId, '', '', ''), accessFile: join(folder, 'access.json') };
  const { access, file } = openAccess(config, { ...createLog('error', {}), warn: note, error: note, audit: note });
  access.issuers.start(folder);
  const identify = (token: string, peer = '127.0.0.1:5') =>
    access.control.identify({ peer, authorization: `Bearer ${token}`, certificate: undefined });
  const verdictOf = (identity: Identity): string => {
    const error = access.control.check(identity, { type: 'getStatus' });
    return error === undefined ? 'allowed' : `${error.reason}: ${error.message}`;
  };
  const ask = async (token: string) => verdictOf(await identify(token));
  /** Opens a stream, and returns a function that waits for the error which ends it. */
  const stream = async (token: string) => {
    const identity = await identify(token);
    let verdict = verdictOf(identity);
    expect(verdict).toBe('allowed');
    access.control.onChange(() => (verdict = verdictOf(identity)));
    return async () => {
      await until('the end of the stream', () => {
        access.issuers.tick();
        return verdict !== 'allowed';
      });
      return verdict;
    };
  };
  return { folder, access, file, lines, write, trust, identify, ask, stream };
}

describe('a token', () => {
  it.each<[string, () => Promise<string>]>([
    ['with RSA', () => sign({}, {}, RSA)],
    ['with Ed25519', () => sign({}, {}, EDWARDS)],
    ['without a key id', () => sign({}, { kid: undefined })],
    ['of the type at+jwt', () => sign({}, { typ: 'at+JWT' })],
    ['with two audiences', () => sign({ aud: ['other', 'fencepost'] })],
    ['from a clock that is ahead', () => sign({ nbf: inSeconds(30), iat: inSeconds(30) })],
    ['with an expiry beyond any date', () => sign({ exp: 1e300 })],
  ])('%s is accepted, and verified only once', async (_, make) => {
    const [{ ask, identify }, token] = [open([FROM_FILE]), await make()];
    expect(await ask(token)).toBe('allowed');
    expect(identify(token)).toMatchObject({ principal: { name: 'jwt:id:app' } });
  });

  it.each<[string, Promise<string> | string, string]>([
    ['without a signature', new UnsecuredJWT(CLAIMS).encode(), 'algorithm other than'],
    ['whose signature was removed', TOKEN.replace(/[^.]*$/, ''), 'not signed'],
    ['of another key with the same id', sign({}, {}, STRANGER), 'not signed'],
    ['that brings its own key', sign({}, { jwk: STRANGER.jwk, kid: undefined }, STRANGER), 'not signed'],
    ["with another algorithm than its key's", sign({}, { alg: 'PS256' }, RSA), 'not signed'],
    ['with a critical extension', sign({}, { crit: ['x'], x: 1 }), 'not a well-formed'],
    ['that is not JSON', `ey${'a'.repeat(30)}.ey${'a'.repeat(30)}.a`, 'not a well-formed'],
    ['for a logout', sign({}, { typ: 'logout+jwt' }), 'type other than'],
    ['for an event', sign({ events: {} }), '"events"'],
    ['that is bound to a key', sign({ cnf: {} }), '"cnf"'],
    ['whose issuer has a final slash', sign({ iss: `${CLAIMS.iss}/` }), '"https://id.test/"'],
    ['whose issuer has control characters', sign({ iss: '\u001b[2J' }), 'from an issuer'],
    ['without an audience', sign({ aud: undefined }), 'audience "fencepost"'],
    ['without an expiry', sign({ exp: undefined }), '"exp"'],
    ['that has just expired', sign({ exp: inSeconds(-1) }), 'expired at'],
    ['that expired before any date', sign({ exp: -1e300 }), 'expired at'],
    ['for later', sign({ nbf: inSeconds(3_000) }), 'not valid yet'],
    ['without a subject', sign({ sub: undefined }), '"sub"'],
    ['whose subject no log entry can hold', sign({ sub: '\ufffd' }), '"sub"'],
    ['with a long subject', sign({ sub: 'a'.repeat(256) }), '"sub"'],
    ['that is huge', sign({ more: 'a'.repeat(10_000) }), 'more than 12288 bytes'],
  ])('%s is denied, and not logged', async (_, made, problem) => {
    const [{ ask, lines }, token] = [open([FROM_FILE]), await made];
    expect(await ask(token)).toMatch(new RegExp(`^UNAUTHENTICATED: .*${problem}`));
    expect(lines.join()).toContain('access denied');
    expect(lines.join()).not.toContain(token.split('.')[1]);
    expect(withoutBearerTokens(`--file=${token}`)).toBe('--file=eyJ***');
  });
});

it('one issuer cannot speak for another', async () => {
  const other = { ...ISSUER, name: 'other', issuer: 'other', jwksFile: 'other.json' };
  const { ask } = open([FROM_FILE, other], { 'other.json': setOf(SECOND) });
  expect(await ask(await sign({ iss: 'other' }, {}, SECOND))).toContain('jwt:other:app is not in the access file');
  expect(await ask(await sign({}, {}, SECOND))).toContain('not signed');
});

it('only the JWT keys of a SPIFFE bundle count, and their removal revokes with an alarm', async () => {
  const [forTokens, authority] = [
    { jwk: { ...FIRST.jwk, use: 'jwt-svid' } },
    { jwk: { ...SECOND.jwk, use: 'x509-svid' } },
  ];
  const { ask, stream, write, access, lines } = open([FROM_FILE], { 'keys.json': setOf(authority, forTokens) });
  const ended = await stream(TOKEN);
  expect(await ask(await sign({}, {}, SECOND))).toContain('not signed');
  write('keys.json', setOf(authority));
  expect(`${await ended()} ${await ask(TOKEN)}`).toMatch(/not signed.*KEYS_UNAVAILABLE/);
  expect(access.issuers.alarm).toContain('its key set is empty');
  expect(lines.filter((line) => line.includes('its key set is empty'))).toHaveLength(1);
  write('keys.json', setOf(forTokens));
  expect([await ask(TOKEN), access.issuers.alarm]).toEqual(['allowed', undefined]);
});

it('one sender cannot keep others from being verified', async () => {
  const { identify, ask } = open([FROM_FILE]);
  const [bad, good] = [await sign({ aud: 'other' }), await sign()];
  await ask(TOKEN);
  const flood = Array.from({ length: 1_000 }, () => ask(bad));
  expect(await identify(good, '127.0.0.2:5')).toMatchObject({ principal: { name: 'jwt:id:app' } });
  expect((await Promise.all(flood)).at(-1)).toMatch(/^KEYS_UNAVAILABLE: too many/);
});

it('an edit keeps the proofs of an unchanged issuer, and a mistake in its source raises an alarm', async () => {
  const { ask, identify, trust, access, file } = open([FROM_FILE]);
  const identity = await identify(TOKEN);
  trust([FROM_FILE, { ...FROM_FILE, name: 'other', issuer: 'other' }]);
  await file.poll(true);
  expect(access.control.check(identity, { type: 'getStatus' })).toBeUndefined();
  trust([{ ...FROM_FILE, jwksFile: 'typo' }]);
  await file.poll(true);
  expect([await ask(TOKEN), access.issuers.alarm]).toEqual([
    'allowed',
    expect.stringContaining('former keys remain in use'),
  ]);
});

describe('a stream ends, and a remembered token is denied', () => {
  it('at its expiry', async () => {
    const { stream, ask } = open([FROM_FILE]);
    const ended = await stream(TOKEN);
    vi.spyOn(Date, 'now').mockReturnValue(CLAIMS.exp * 1_000);
    expect(`${await ended()} ${await ask(TOKEN)}`).toMatch(/expired at.*expired at/);
  });

  it('when another key takes the id of its key', async () => {
    const { stream, ask, write } = open([FROM_FILE]);
    const ended = await stream(TOKEN);
    write('keys.json', setOf(STRANGER));
    expect(`${await ended()} ${await ask(TOKEN)}`).toMatch(/not signed.*not signed/);
  });

  it.each([
    ['is removed', [], /does not list.*has no issuers/],
    ['gets another audience', [{ ...FROM_FILE, audience: 'new' }], /KEYS_UNAVAILABLE.*audience "new"/],
  ])('when its issuer %s', async (_, issuers, errors) => {
    const { stream, ask, trust, file } = open([FROM_FILE]);
    const [ended, { digest }] = [await stream(TOKEN), file.rules];
    trust(issuers);
    await file.poll(true);
    expect(`${await ended()} ${await ask(TOKEN)}`).toMatch(errors);
    expect(file.rules.digest).not.toBe(digest);
  });
});

describe('keys from an address', () => {
  async function serve() {
    const state = {
      paths: [] as unknown[],
      respond: (response: ServerResponse): unknown => response.end(setOf(FIRST)),
    };
    const server = createServer(await issue(TEST_CA, SERVER), ({ url }, response) => {
      state.paths.push(url);
      state.respond(response);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => {
      server.close().closeAllConnections();
    });
    const jwksUrl = `https://127.0.0.1:${(server.address() as AddressInfo).port}/keys`;
    return Object.assign(state, { entry: { ...ISSUER, jwksUrl, caFile: 'ca.pem' } });
  }

  it('are fetched once for many unknown ids, never from where a token says, and again for a new key', async () => {
    const source = await serve();
    const { ask } = open([source.entry]);
    const jku = `${source.entry.jwksUrl}/other`;
    const tokens = await Promise.all(Array.from({ length: 50 }, (_, at) => sign({}, { kid: `k${at}`, jku, x5u: jku })));
    await ask(TOKEN);
    source.paths.length = 0;
    source.respond = (response) => response.end(setOf(FIRST, SECOND));
    const [fresh, ...unknown] = await Promise.all([await sign({}, {}, SECOND), ...tokens].map(ask));
    expect([fresh, ...new Set(unknown)]).toEqual(['allowed', expect.stringContaining('not signed')]);
    expect(source.paths.join()).toMatch(/^\/keys(,\/keys)?$/);
  });

  it.each<[string, (response: ServerResponse) => unknown, string]>([
    ['a denial', (response) => response.writeHead(403).end(), 'set tokenFile'],
    ['a redirect', (response) => response.writeHead(302, { location: '/other' }).end(), 'status 302'],
    ['a page', (response) => response.end('<html>'), 'not a key set'],
    ['a huge body', (response) => response.end(' '.repeat(2 ** 21)), 'more than 1048576 bytes'],
    ['an endless body', (response) => response.write('{'), 'no response within'],
  ])('outlast %s, also through a restart', async (_, respond, problem) => {
    const source = await serve();
    const first = open([source.entry]);
    await first.ask(await sign({}, {}, STRANGER));
    const timeout = AbortSignal.timeout.bind(AbortSignal);
    vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) => timeout(ms / 5));
    source.respond = respond;
    const second = open([source.entry], {}, first.folder);
    vi.spyOn(performance, 'now').mockReturnValueOnce(performance.now() + 60_000);
    first.access.issuers.tick();
    for (const { ask, lines, access } of [first, second]) {
      await until('the failure', () => lines.join().includes(problem));
      expect([await ask(await sign()), access.issuers.alarm, access.issuers.failing]).toEqual([
        'allowed',
        undefined,
        1,
      ]);
    }
  });

  it('load from a slow issuer. Until then the saved ones serve, and a call with a new one may retry', async () => {
    const source = await serve();
    const first = open([source.entry]);
    await first.ask(await sign({}, {}, STRANGER));
    const held: ServerResponse[] = [];
    source.respond = (response) => held.push(response);
    const [{ ask, access }, fresh] = [open([source.entry], {}, first.folder), await sign({}, {}, SECOND)];
    expect(await ask(fresh)).toMatch(/^KEYS_UNAVAILABLE/);
    expect([await ask(TOKEN), access.issuers.failing]).toEqual(['allowed', 0]);
    source.respond = (response) => response.writeHead(503).end();
    held[0]?.end(setOf(SECOND));
    expect(await ask(fresh)).toBe('allowed');
  });

  it('serve a call that arrived while they were being fetched, without another fetch', async () => {
    const source = await serve();
    const { ask } = open([source.entry]);
    expect(await ask(TOKEN)).toBe('allowed');
    expect(source.paths).toHaveLength(1);
  });

  it('are not fetched for each unknown id during an outage, and clients may retry', async () => {
    const source = await serve();
    const { ask } = open([source.entry]);
    await ask(TOKEN);
    source.paths.length = 0;
    source.respond = (response) => response.writeHead(503).end();
    vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 3_000);
    for (const kid of 'abcde') expect(await ask(await sign({}, { kid }))).toMatch(/^KEYS_UNAVAILABLE/);
    expect(source.paths).toHaveLength(1);
  });

  it('outlast an edit during the first read after a restart', async () => {
    const source = await serve();
    const first = open([source.entry]);
    await first.ask(await sign({}, {}, STRANGER));
    source.respond = (response) => response.writeHead(503).end();
    const { access, file, ask } = open([source.entry], {}, first.folder);
    access.follow({ ...file.policy, issuers: file.policy.issuers.map((issuer) => ({ ...issuer, audience: 'new' })) });
    expect(await ask(await sign({ aud: 'new' }))).toBe('allowed');
  });

  it('stay withdrawn through a restart during an outage, even the last one', async () => {
    const source = await serve();
    const first = open([source.entry]);
    const ended = await first.stream(TOKEN);
    source.respond = (response) => response.end(setOf());
    await first.ask(await sign({}, {}, SECOND));
    expect(await ended()).toContain('not signed');
    source.respond = (response) => response.writeHead(503).end();
    expect(await open([source.entry], {}, first.folder).ask(TOKEN)).toMatch(/^KEYS_UNAVAILABLE/);
  });

  it('need a trusted certificate. Without keys, a node raises an alarm and has clients retry', async () => {
    const { ask, lines, access } = open([(await serve()).entry], { 'ca.pem': UNTRUSTED_CA.cert });
    expect(await ask(TOKEN)).toMatch(/^KEYS_UNAVAILABLE/);
    expect(lines.join()).toContain('not from a trusted CA');
    expect(access.issuers.alarm).toContain('no keys of the issuer id');
  });
});

const WEAK = keyOf('weak', 'RS256', generateKeyPairSync('rsa', { modulusLength: 1_024 }));

it.each<[object[], string, RegExp]>([
  [[ISSUER], '', /either jwksFile or jwksUrl/],
  [[{ ...ISSUER, jwksUrl: 'http://127.0.0.1:1/' }], '', /jwksUrl must be an https address/],
  [[{ ...FROM_FILE, audience: '' }], '', /access.json:1:\d+: issuers\[0\].audience must be/],
  [[{ ...FROM_FILE, tokenFile: TOKEN }], '', /tokenFile must be the path of a file/],
  [[FROM_FILE, FROM_FILE], '', /name repeats.*issuer repeats/s],
  [[{ ...FROM_FILE, jwksFile: 'missing' }], '', /jwksFile of the issuer id .*ENOENT/],
  [[FROM_FILE], setOf({ jwk: FIRST.privateKey.export({ format: 'jwk' }) }), /contains a private key/],
  [[FROM_FILE], setOf(WEAK, { jwk: { kty: 'oct', k: 'c2VjcmV0' } }), /has no public key/],
])('a node does not start with the unusable issuer %#', (issuers, keys, problem) => {
  expect(() => open(issuers, { 'keys.json': keys })).toThrow(problem);
});
