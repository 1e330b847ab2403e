import { afterEach, expect, it, vi } from 'vitest';
import { DEFAULT_ENDPOINTS } from '../../src/base/endpoints.js';
import { resolveOptions } from '../../src/client/environment.js';
import { connect } from '../../src/client/index.js';

afterEach(() => vi.unstubAllEnvs());

it.each([
  ['a:1, b:2,', ['a:1', 'b:2']],
  ['a,[::1],:7102', ['a:7101', '[::1]:7101', '127.0.0.1:7102']],
  ['http://a:1/,GRPC://b,a:1', ['a:1', 'b:7101']],
  [
    ['http://a:1', 'b'],
    ['a:1', 'b:7101'],
  ],
])('the endpoints %j are %j, without TLS', (endpoints, expected) => {
  expect(resolveOptions({ endpoints }, {})).toEqual({ endpoints: expected });
});

it('a secure scheme enables TLS, and keeps the given files', () => {
  expect(resolveOptions({ endpoints: 'https://a' }, {})).toEqual({ endpoints: ['a:443'], tls: {} });
  expect(resolveOptions({ endpoints: 'grpcs://a', tls: { caFile: 'ca' } }, {}).tls).toEqual({ caFile: 'ca' });
});

it.each(['7101', 'a:0', 'a:1/path', 'redis://a:1', '::1', 'a b', 'http://'])('the endpoint %j is rejected', (text) => {
  expect(() => connect({ endpoints: text })).toThrow(`endpoints: "${text}" must be host:port`);
});

it('the error for a URL leaves out its password', () => {
  expect(() => connect({ endpoints: 'http://me:secret@a:1' })).toThrow('"http://…@a:1" must be');
});

it('connect() reads the endpoints from the environment, or takes the local cluster', async () => {
  for (const [value, endpoints] of [
    ['a,b:2', ['a:7101', 'b:2']],
    ['', DEFAULT_ENDPOINTS],
  ] as const) {
    vi.stubEnv('FENCEPOST_ENDPOINTS', value);
    await using client = connect();
    expect(client.endpoints).toEqual(endpoints);
    await using unset = connect({ endpoints: undefined });
    expect(unset.endpoints).toEqual(endpoints);
  }
});

it('an error names each invalid variable', () => {
  const environment = { FENCEPOST_ENDPOINTS: 'a:0', FENCEPOST_CA_FILE: 'missing.pem', FENCEPOST_BEARER_TOKEN: 'x' };
  expect(() => resolveOptions({}, environment)).toThrow(
    /FENCEPOST_ENDPOINTS: "a:0".*FENCEPOST_CA_FILE \(missing.pem\) cannot be read.*FENCEPOST_BEARER_TOKEN must be/,
  );
});

it('options override variables, and given endpoints get no credentials from the environment', () => {
  const environment = { FENCEPOST_ENDPOINTS: 'a', FENCEPOST_CA_FILE: 'missing.pem', FENCEPOST_BEARER_TOKEN: 'x' };
  expect(resolveOptions({ endpoints: ['b:1'] }, environment)).toEqual({ endpoints: ['b:1'] });
  const own = { tls: {}, bearerTokenFile: 'token' };
  expect(resolveOptions(own, environment)).toEqual({ ...own, endpoints: ['a:7101'] });
});
