/** Any corrupted configuration must load within all limits, or fail with a list of problems. */
// @module-tag extended
import { writeFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { parseAddress } from '../../../src/base/address.js';
import { isNodeId } from '../../../src/base/ids.js';
import { createRandom } from '../../../src/base/random.js';
import { environmentName, FIELD_NAMES } from '../../../src/server/config/fields.js';
import { loadConfig, type ConfigSources } from '../../../src/server/config/load.js';
import type { NodeConfig } from '../../../src/server/config/types.js';
import { UsageError } from '../../../src/server/config/usage-error.js';
import { temporaryFolder } from '../../support/cleanup.js';
import { mutateBytes } from '../../wire/mutations.js';
import { sized } from '../../support/gate.js';

const directory = temporaryFolder(afterAll);

const GOOD: Readonly<Record<string, unknown>> = {
  cluster: 'orders',
  nodeId: 'n1',
  dataDir: 'data/n1',
  members: [
    { nodeId: 'n1', peerAddress: '127.0.0.1:7201' },
    { nodeId: 'n2', peerAddress: '[::1]:7202' },
  ],
  floor: '1796000000000041',
  holdMs: 1_000,
  insecure: true,
  tickMs: 10,
  prefixQuotas: [{ prefix: 'orders/', leases: 10, waiters: 0 }],
};

/** Boundary values for settings. */
const edge = fc.constantFrom<unknown>(
  ...[10, 50, 1_000, 15_000, 0, -1, 1, 1.5, 60_000, 60_001, 86_400_001, 2 ** 31, 2 ** 53 - 1, 2 ** 53, 1e308, -0],
  ...[
    '',
    ' ',
    '0',
    '1',
    'true',
    'false',
    'NaN',
    '1e3',
    '0x10',
    '9'.repeat(400),
    '9007199254740992',
    '\u0000',
    '\ud800',
  ],
  ...['127.0.0.1:0', '127.0.0.1:65536', ':7101', '[::1]:7101', '[::1]7101', '::1:7101', 'host:07101', 'x'.repeat(300)],
  ...[
    'n1=127.0.0.1:7201',
    'n1=a:1,n1=a:1',
    'a=1/1',
    'a=1/1,a=2/2',
    '=1/1',
    '=,=',
    ',',
    '__proto__',
    'constructor',
    'info',
  ],
  ...[null, true, false, [], {}, [[]], [null], { nodeId: 'n1' }],
  ...[JSON.parse('{"__proto__": {"polluted": 1}, "nodeId": "n1", "peerAddress": "a:1"}')],
);
const value = fc.oneof(edge, fc.jsonValue());
const name = fc.oneof(
  { arbitrary: fc.constantFrom<string>(...FIELD_NAMES), weight: 8 },
  { arbitrary: fc.constantFrom('__proto__', 'constructor', 'toString', 'CLUSTER', ''), weight: 1 },
);
const text = fc.oneof(edge.map(String), fc.string());

let files = 0;
function file(content: string | Uint8Array): string {
  const path = join(directory, `${files++}.json`);
  writeFileSync(path, content);
  return path;
}

/** Writes the JSON by hand, so that `__proto__` is an ordinary key. */
function json(pairs: readonly (readonly [string, unknown])[]): string {
  return `{${pairs.map(([key, content]) => `${JSON.stringify(key)}: ${JSON.stringify(content)}`).join(', ')}}`;
}

function judge(sources: ConfigSources): 'faults' | 'good' {
  let config: NodeConfig;
  try {
    config = loadConfig(sources);
  } catch (error) {
    expect(error).toBeInstanceOf(UsageError);
    const { problems: faults } = error as UsageError;
    expect(faults.length).toBeGreaterThan(0);
    for (const fault of faults) expect(fault).not.toBe('');
    return 'faults';
  }
  judgeGood(config);
  return 'good';
}

/** Checks the configuration against an independent copy of the limits. */
function judgeGood(config: NodeConfig): void {
  expect(Object.keys(config).sort()).toEqual([...FIELD_NAMES].sort());
  expect(config.cluster).toMatch(/^[A-Za-z0-9._-]{1,63}$/);
  expect(isAbsolute(config.dataDir)).toBe(true);
  expect(config.members.length >= 1 && config.members.length <= 7).toBe(true);
  for (const member of config.members) {
    expect(Object.keys(member).sort()).toEqual(['nodeId', 'peerAddress']);
    expect(Object.getPrototypeOf(member)).toBe(Object.prototype);
    expect(isNodeId(member.nodeId) && parseAddress(member.peerAddress) !== undefined).toBe(true);
  }
  expect(new Set(config.members.map(({ nodeId }) => nodeId)).size).toBe(config.members.length);
  expect(config.members.map(({ nodeId }) => nodeId)).toContain(config.nodeId);
  const { tickMs, heartbeatMs, electionMinMs, electionMaxMs, defaultTtlMs, holdMs, floor, diskFloorBytes } = config;
  for (const number of [tickMs, heartbeatMs, electionMinMs, electionMaxMs, defaultTtlMs]) {
    expect(Number.isSafeInteger(number) && number >= 1 && number <= 86_400_000).toBe(true);
  }
  for (const number of [holdMs, floor, diskFloorBytes]) expect(Number.isSafeInteger(number) && number >= 0).toBe(true);
  expect([heartbeatMs % tickMs, electionMinMs % tickMs, electionMaxMs % tickMs]).toEqual([0, 0, 0]);
  expect(electionMinMs >= 3 * heartbeatMs && electionMaxMs >= 1.5 * electionMinMs).toBe(true);
  expect(defaultTtlMs >= 3 * electionMaxMs).toBe(true);
  expect([typeof config.autoRepair, typeof config.insecure]).toEqual(['boolean', 'boolean']);
  expect(['debug', 'info', 'warn', 'error']).toContain(config.logLevel);
  const { queueLimit, leasesPerPrincipal, waitersPerPrincipal, prefixQuotas } = config;
  const quotas = prefixQuotas.flatMap(({ leases, waiters }) => [leases, waiters]);
  for (const number of [queueLimit, leasesPerPrincipal, waitersPerPrincipal, ...quotas]) {
    expect(Number.isSafeInteger(number) && number >= 0 && number <= 1_000_000_000).toBe(true);
  }
  expect(new Set(prefixQuotas.map(({ prefix }) => prefix)).size).toBe(prefixQuotas.length);
  expect(Object.isFrozen(config) && Object.isFrozen(config.members)).toBe(true);
}

function counted(count: Record<'faults' | 'good', number>): void {
  expect(count.faults).toBeGreaterThan(20);
  expect(count.good).toBeGreaterThan(5);
  expect(({} as Record<string, unknown>)['polluted']).toBeUndefined();
  expect(Object.keys(Object.prototype)).toEqual([]);
}

describe('a configuration', () => {
  it('loads before it is corrupted', () => {
    expect(judge({ file: file(json(Object.entries(GOOD))), environment: {}, flags: {} })).toBe('good');
  });

  it('with arbitrary values in its file is valid or rejected cleanly', async () => {
    const count = { faults: 0, good: 0 };
    await fc.assert(
      fc.property(fc.array(fc.tuple(name, value), { minLength: 1, maxLength: 2 }), (changes) => {
        const path = file(json([...new Map([...Object.entries(GOOD), ...changes])]));
        count[judge({ file: path, environment: {}, flags: {} })]++;
      }),
      // One input in forty is valid. With fewer runs, the count would sometimes fail by chance.
      { numRuns: sized(320, 1_600) },
    );
    counted(count);
  });

  it('with damaged bytes in its file is valid or rejected cleanly', async () => {
    const bytes = Buffer.from(json(Object.entries(GOOD)));
    const count = { faults: 0, good: 0 };
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 2 ** 32 - 1 }), (seed) => {
        const path = file(mutateBytes(bytes, bytes, createRandom(seed)));
        count[judge({ file: path, environment: {}, flags: {} })]++;
      }),
      { numRuns: sized(160, 800) },
    );
    counted(count);
  });

  it('with arbitrary strings in the environment and in flags is valid or rejected cleanly', async () => {
    const path = file(json(Object.entries(GOOD)));
    const variables = fc.dictionary(fc.constantFrom(...FIELD_NAMES.map(environmentName), '__proto__'), text, {
      maxKeys: 2,
    });
    const flags = fc.dictionary(fc.constantFrom(...FIELD_NAMES, '__proto__'), fc.oneof(text, fc.boolean()), {
      maxKeys: 2,
    });
    const count = { faults: 0, good: 0 };
    await fc.assert(
      fc.property(variables, flags, (environment, given) => {
        count[judge({ file: path, environment, flags: given })]++;
      }),
      { numRuns: sized(80, 400) },
    );
    counted(count);
  });

  it('that is arbitrary or deeply nested JSON is rejected cleanly', async () => {
    const nested = '['.repeat(100_000) + ']'.repeat(100_000);
    const texts = [nested, `{"members": ${nested}}`, '{"a":'.repeat(100_000) + '1' + '}'.repeat(100_000)];
    for (const content of texts) {
      expect(judge({ file: file(content), environment: {}, flags: {} })).toBe('faults');
    }
    await fc.assert(
      fc.property(fc.json(), (content) => {
        expect(judge({ file: file(content), environment: {}, flags: {} })).toBe('faults');
      }),
      { numRuns: sized(20, 100) },
    );
  });
});
