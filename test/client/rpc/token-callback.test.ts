/** The schedule of a token callback, on a clock that the test moves. */
import { setImmediate } from 'node:timers/promises';
import { UnsecuredJWT } from 'jose';
import { expect, it } from 'vitest';
import { type BearerTokenCallback, connect } from '../../../src/client/index.js';
import { TokenCallback } from '../../../src/client/rpc/token-callback.js';
import { systemRuntime } from '../../../src/client/runtime.js';

const expiringAt = (exp: number): string => new UnsecuredJWT({ sub: 'an application', exp }).encode();

/** Makes a call each second, and returns the seconds at which the callback ran. */
async function simulate(
  seconds: number,
  fetch: (now: number, signal: AbortSignal) => string | Promise<string>,
  isDenied = false,
) {
  let now = 0;
  const seen = { runs: [] as number[], warnings: [] as string[], lastUsable: 0 };
  const system = systemRuntime();
  const clocks = { ...system.clocks, monotonicMs: () => now * 1_000, wallMs: () => now * 1_000 };
  const callback: BearerTokenCallback = (signal) => {
    seen.runs.push(now);
    return fetch(now, signal);
  };
  const tokens = new TokenCallback(callback, { ...system, clocks, random: () => 0 }, (text) =>
    seen.warnings.push(text),
  );
  for (; now <= seconds; now++) {
    if (tokens.poll()) seen.lastUsable = now;
    await setImmediate();
    if (isDenied) tokens.replace(tokens.token);
  }
  tokens.close();
  return seen;
}

it('an outage causes a backoff and one warning, and the last token serves until it expires', async () => {
  expect(await simulate(110, (now) => (now === 0 ? expiringAt(100) : Promise.reject(new Error('down'))))).toEqual({
    runs: [0, 40, 41, 43, 47, 55, 71, 87, 103],
    warnings: ['the source of bearer tokens failed: down'],
    lastUsable: 99,
  });
});

it('a token that seems to have expired is left to the nodes, and neither it nor denials cause a flood', async () => {
  expect(await simulate(100, () => expiringAt(0))).toMatchObject({ runs: [0, 48, 96], lastUsable: 100 });
  expect((await simulate(20, () => expiringAt(0), true)).runs).toEqual([0, 1, 7, 13, 19]);
});

it('a run that hangs is aborted at its limit, and by a close', async () => {
  const signals: AbortSignal[] = [];
  const { runs } = await simulate(40, (_, signal) => new Promise(() => signals.push(signal)));
  expect([runs, signals.map(({ aborted }) => aborted)]).toEqual([
    [0, 31],
    [true, true],
  ]);
});

it('a callback is a function, excludes other tokens, and needs TLS or loopback', () => {
  const options = { endpoints: 'n1.invalid', bearerToken: expiringAt(0), bearerTokenCallback: 'text' as never };
  expect(() => connect(options)).toThrow(/not both.*must be a function/s);
  expect(() => connect({ endpoints: 'n1.invalid', bearerTokenCallback: () => '' })).toThrow('enable TLS');
});
