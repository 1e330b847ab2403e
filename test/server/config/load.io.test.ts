import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { LATEST_CLUSTER_VERSION } from '../../../src/base/cluster-version.js';
import { loadConfig, type ConfigSources } from '../../../src/server/config/load.js';
import { UsageError } from '../../../src/server/config/usage-error.js';
import { temporaryFolder } from '../../support/cleanup.js';

const directory = temporaryFolder(afterAll);

const GOOD = {
  cluster: 'orders',
  nodeId: 'n1',
  dataDir: 'data/n1',
  members: [
    { nodeId: 'n1', peerAddress: '127.0.0.1:7201' },
    { nodeId: 'n2', peerAddress: '127.0.0.1:7202' },
  ],
};

let files = 0;
function file(content: unknown): string {
  const path = join(directory, `config-${files++}.json`);
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}

function load(sources: Partial<ConfigSources>) {
  return loadConfig({ file: undefined, environment: {}, flags: {}, ...sources });
}

function faultsOf(sources: Partial<ConfigSources>): readonly string[] {
  try {
    load(sources);
  } catch (error) {
    if (error instanceof UsageError) return error.problems;
    throw error;
  }
  return [];
}

describe('a valid configuration', () => {
  it('has every default', () => {
    expect(load({ file: file(GOOD) })).toEqual({
      ...GOOD,
      dataDir: resolve('data/n1'),
      clientAddress: '127.0.0.1:7101',
      peerAddress: '127.0.0.1:7201',
      httpAddress: '127.0.0.1:7301',
      apiAddress: 'none',
      apiHosts: [],
      monitoredDomains: [],
      drainMs: 0,
      bootstrapPermitFile: '',
      floor: 0,
      holdMs: 0,
      autoRepair: true,
      formDelayMs: 3_000,
      maxClusterVersion: LATEST_CLUSTER_VERSION,
      clientCertFile: '',
      clientKeyFile: '',
      clientCaFile: '',
      accessFile: '',
      peerCertFile: '',
      peerKeyFile: '',
      peerCaFile: '',
      insecure: false,
      diskFloorBytes: 536_870_912,
      historyBytes: 67_108_864,
      memoryQuotaBytes: 0,
      tickMs: 10,
      heartbeatMs: 100,
      electionMinMs: 500,
      electionMaxMs: 1_000,
      defaultTtlMs: 15_000,
      queueLimit: 1_000,
      leasesPerPrincipal: 1_000_000,
      waitersPerPrincipal: 100_000,
      prefixQuotas: [],
      logLevel: 'info',
      auditGrants: false,
      auditReleases: false,
    });
  });

  it('is deeply frozen', () => {
    const config = load({ file: file(GOOD) });
    expect(Object.isFrozen(config)).toBe(true);
    expect(Object.isFrozen(config.members)).toBe(true);
    expect(config.members.every((member) => Object.isFrozen(member))).toBe(true);
  });

  it('prefers flags to the environment, and the environment to the file', () => {
    const path = file({ ...GOOD, holdMs: 1, diskFloorBytes: 1, heartbeatMs: 50 });
    const config = load({
      file: path,
      environment: { FENCEPOST_HOLD_MS: '2', FENCEPOST_DISK_FLOOR_BYTES: '2' },
      flags: { holdMs: '3' },
    });
    expect([config.holdMs, config.diskFloorBytes, config.heartbeatMs]).toEqual([3, 2, 50]);
  });

  it('can come from the environment alone', () => {
    const config = load({
      environment: {
        FENCEPOST_CLUSTER: 'orders',
        FENCEPOST_NODE_ID: 'n2',
        FENCEPOST_DATA_DIR: '/data',
        FENCEPOST_MEMBERS: 'n1=a.example:7201, n2=[::1]:7202',
        FENCEPOST_AUTO_REPAIR: 'false',
        FENCEPOST_FLOOR: '1796000000000041',
      },
    });
    expect(config).toMatchObject({
      nodeId: 'n2',
      autoRepair: false,
      floor: 1_796_000_000_000_041,
      members: [
        { nodeId: 'n1', peerAddress: 'a.example:7201' },
        { nodeId: 'n2', peerAddress: '[::1]:7202' },
      ],
    });
  });

  it('ignores variables that are not settings, such as those that Kubernetes adds', () => {
    expect(faultsOf({ file: file(GOOD), environment: { FENCEPOST_PORT: 'tcp://10.0.0.1:7101' } })).toEqual([]);
  });

  it('accepts quotas as a string, even if a prefix contains the separators', () => {
    const text = 'orders/=1000/50, a=b/c=2/0,gpu=8/0';
    const prefixQuotas = [
      { prefix: 'orders/', leases: 1_000, waiters: 50 },
      { prefix: 'a=b/c', leases: 2, waiters: 0 },
      { prefix: 'gpu', leases: 8, waiters: 0 },
    ];
    const environment = { FENCEPOST_PREFIX_QUOTAS: text, FENCEPOST_QUEUE_LIMIT: '0' };
    expect(load({ file: file(GOOD), environment })).toMatchObject({ prefixQuotas, queueLimit: 0 });
    expect(load({ file: file({ ...GOOD, prefixQuotas }) }).prefixQuotas).toEqual(prefixQuotas);
  });

  it('accepts a boolean flag without a value', () => {
    expect(load({ file: file(GOOD), flags: { auditGrants: true } }).auditGrants).toBe(true);
  });

  it('names each setting that would outlive a first start, in the file and in a variable', () => {
    const environment = { FENCEPOST_FORM: 'true', FENCEPOST_REQUIRE_HOLD: 'true' };
    expect(faultsOf({ file: file({ ...GOOD, form: true }), environment })).toEqual([
      expect.stringMatching(/: form is no longer a setting: .*start --form/),
      expect.stringMatching(/^FENCEPOST_FORM: form is no longer/),
      expect.stringMatching(/^FENCEPOST_REQUIRE_HOLD: requireHold is no longer/),
    ]);
  });
});

describe('configuration problems', () => {
  it('in quotas are each reported', () => {
    const path = file({
      ...GOOD,
      queueLimit: -1,
      leasesPerPrincipal: 0,
      prefixQuotas: [
        { prefix: 'a', leases: 1, waiters: 1 },
        { prefix: '/a', leases: 1.5, waiters: -1, renewals: 3 },
        { prefix: 'a', leases: 1_000_000_001, waiters: 1 },
        { prefix: 'a#', waiters: 1 },
        { prefix: 'a//b', leases: 1, waiters: 1 },
      ],
    });
    const faults = faultsOf({ file: path, environment: { FENCEPOST_WAITERS_PER_PRINCIPAL: 'many' } });
    for (const text of [
      'queueLimit must be an integer from 0 to 1000000000, not -1',
      'leasesPerPrincipal must be an integer from 1 to 1000000000, not 0',
      'waitersPerPrincipal must be an integer',
      'prefixQuotas[1].prefix must be the beginning of a domain',
      'prefixQuotas[1].leases must be an integer from 0',
      'prefixQuotas[1].waiters must be an integer from 0',
      'prefixQuotas[1] must be {"prefix": …, "leases": …, "waiters": …} and nothing else',
      'prefixQuotas[2].leases must be an integer',
      'prefixQuotas[3].prefix must be the beginning of a domain',
      'prefixQuotas[3].leases must be an integer',
      'prefixQuotas[4].prefix must be the beginning of a domain',
    ])
      expect(faults.filter((fault) => fault.includes(`: ${text}`))).toHaveLength(1);
    const twice = 'a=1/1,b=1/1,a=2/2';
    expect(faultsOf({ file: file(GOOD), flags: { prefixQuotas: twice } })).toEqual([
      '--prefix-quotas: prefixQuotas names a twice',
    ]);
    expect(faultsOf({ file: file(GOOD), flags: { prefixQuotas: 'a=1,b=/1' } })).toHaveLength(2);
    const many = Array.from({ length: 101 }, (_, at) => `a${at}=1/1`).join(',');
    expect(faultsOf({ file: file(GOOD), flags: { prefixQuotas: many } })).toHaveLength(1);
  });

  it('are reported all at once, from file, environment, flags and command line', () => {
    const path = file({
      ...GOOD,
      nodeId: 'bad name',
      clientAddress: '0.0.0.0:7101',
      peerAddress: 'nowhere',
      port: 100,
      members: [{ nodeId: 'n1', peerAddress: '127.0.0.1:0', zone: 'b' }, { nodeId: 'n1' }],
      floor: 1_796_000_000_000_041,
      electionMaxMs: 600,
    });
    const sources: Partial<ConfigSources> = {
      file: path,
      environment: { FENCEPOST_HOLD_MS: '-1', FENCEPOST_INSECURE: 'maybe', FENCEPOST_LOG_LEVEL: 'loud' },
      flags: { tickMs: true, defaultTtlMs: 'x', cluster: 'a/b' },
      usageProblems: ['there is no flag --bogus'],
    };
    const faults = faultsOf(sources).map((fault) => fault.replace(/\.json:\d+:\d+/, '.json'));
    const expected = [
      'there is no flag --bogus',
      `${path}: unknown setting port`,
      '--cluster: cluster must be 1–63 characters',
      `${path}: nodeId must be 1–63 characters`,
      `${path}: peerAddress must be host:port`,
      `${path}: members[0].peerAddress must be host:port`,
      `${path}: members[0] must be {"nodeId"`,
      `${path}: members[1].peerAddress must be host:port`,
      `${path}: floor must be a revision as a quoted string`,
      'FENCEPOST_HOLD_MS: holdMs must be an integer from 0 to 86400000, not -1',
      'FENCEPOST_INSECURE: insecure must be true or false, not "maybe"',
      '--tick-ms needs a value',
      '--default-ttl-ms: defaultTtlMs must be an integer from 1 to 86400000, not "x"',
      'FENCEPOST_LOG_LEVEL: logLevel must be debug, info, warn or error, not "loud"',
      `${path}: electionMaxMs (600) must be at least 1.5 times electionMinMs (500)`,
    ];
    for (const text of expected) expect(faults.filter((fault) => fault.startsWith(text))).toHaveLength(1);
    expect(faults).toHaveLength(expected.length);
    expect(() => load(sources)).toThrow(
      `The configuration cannot be used, ${faults.length} problems:\n  - there is no flag`,
    );
  });

  it('name what is missing and where it can be set', () => {
    expect(faultsOf({})).toEqual(
      ['cluster', 'nodeId', 'dataDir', 'members'].map(
        (name) => expect.stringContaining(`${name} is missing`) as string,
      ),
    );
  });

  it.each([
    ['not JSON', '{', 'is not JSON'],
    ['a list', [], 'must contain one JSON object'],
  ])('do not include missing settings when the file is %s', (_, content, text) => {
    const faults = faultsOf({ file: file(content), flags: { holdMs: 'x' } });
    expect(faults).toHaveLength(2);
    expect(faults[0]).toContain(text);
    expect(faults[1]).toContain('--hold-ms');
  });

  it('name a file that does not exist', () => {
    expect(faultsOf({ file: join(directory, 'none.json') })).toEqual([
      expect.stringContaining('none.json cannot be read'),
    ]);
  });

  it.each([
    ['tick and heartbeat', { tickMs: 30 }, ['heartbeatMs (100)', 'electionMinMs (500)', 'electionMaxMs (1000)']],
    ['heartbeat and election', { heartbeatMs: 200 }, ['electionMinMs (500) must be at least three times']],
    ['election and TTL', { electionMaxMs: 6_000 }, ['defaultTtlMs (15000) must be at least three times']],
    ['itself among the members', { nodeId: 'n9' }, ['members must contain this node, n9']],
    ['the HTTP listener', { httpAddress: '127.0.0.1:7101' }, ['clientAddress and httpAddress are both']],
    ['the API listener', { apiAddress: '127.0.0.1:7301' }, ['httpAddress and apiAddress are both']],
    [
      'a reachable API listener',
      { apiAddress: '0.0.0.0:7401' },
      ['without TLS or access rules: set clientCertFile and accessFile'],
    ],
    [
      'reachable listeners with TLS and client certificates, but no access file',
      {
        clientAddress: '[::]:7101',
        apiAddress: '[::]:7401',
        clientCertFile: 'c',
        clientKeyFile: 'k',
        clientCaFile: 'a',
        peerCertFile: 'c',
        peerKeyFile: 'k',
        peerCaFile: 'a',
      },
      ['7101) can be reached from other machines without access rules: set accessFile', '7401) can be reached'],
    ],
    [
      'a reachable listener with TLS and an access file',
      { clientAddress: '[::]:7101', clientCertFile: 'c', clientKeyFile: 'k', accessFile: 'a' },
      [],
    ],
    [
      'mistakes in the monitored domains',
      { monitoredDomains: 'jobs/, a every=25, b evry=1h, c, hold=1h, c vacancy=1m' },
      [
        '[0] must begin with one whole domain',
        '[1] must give every as a number with a unit',
        '[2] must have only the limits',
        '[4] must begin with a domain; separate',
        '[5] must not repeat',
      ],
    ],
    ['a URL as an API host', { apiHosts: 'a.test,https://b.test:7401' }, ['apiHosts[1] must be a host name']],
    ['two listeners', { clientAddress: '127.0.0.1:7201' }, ['clientAddress and peerAddress are both']],
    ['a reachable peer listener', { peerAddress: '10.0.0.1:7201' }, ['peerAddress (10.0.0.1:7201) can be reached']],
    ['a reachable client listener', { clientAddress: '[::]:7101' }, ['clientAddress ([::]:7101) can be reached']],
    ['a certificate without its key', { clientCertFile: 'c' }, ['clientCertFile needs clientKeyFile']],
    ['a part of the peer files', { peerKeyFile: 'k' }, ['peerKeyFile needs peerCertFile and peerCaFile']],
    [
      'authenticated clients beside an open peer port, even if insecure',
      { clientCaFile: 'a', insecure: true },
      ['needs clientCertFile and clientKeyFile', 'can act as any client'],
    ],
    [
      'TLS on one of two reachable listeners',
      { clientAddress: '[::]:7101', peerAddress: '[::]:7201', clientCertFile: 'c', clientKeyFile: 'k' },
      ['without access rules', 'peerAddress ([::]:7201) can be reached from other machines without TLS'],
    ],
    [
      'TLS on a reachable peer listener',
      { peerAddress: '[::]:7201', peerCertFile: 'c', peerKeyFile: 'k', peerCaFile: 'a' },
      [],
    ],
    ['an empty path', { clientCertFile: '', clientKeyFile: 'k' }, ['clientCertFile must not be empty']],
  ])('are found by comparing settings: %s', (_, change, texts) => {
    const faults = faultsOf({ file: file({ ...GOOD, ...change }) });
    expect(faults).toEqual(texts.map((text) => expect.stringContaining(text) as string));
  });

  it('name a duplicate member or address', () => {
    const [n1] = GOOD.members;
    expect(faultsOf({ file: file({ ...GOOD, members: [n1, n1] }) })).toEqual([
      expect.stringContaining('members names n1 twice'),
      expect.stringContaining('members gives the address 127.0.0.1:7201 twice'),
    ]);
  });

  it('do not include a reachable listener when insecure is set', () => {
    expect(faultsOf({ file: file({ ...GOOD, clientAddress: '0.0.0.0:7101', insecure: true }) })).toEqual([]);
  });
});
