/** An ordinary variation of a configuration gives the same result as the clean one, or a message that names the cause. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { type ConfigSources, explainConfig } from '../../../src/server/config/load.js';
import { UsageError } from '../../../src/server/config/usage-error.js';
import { temporaryFolder } from '../../support/cleanup.js';

const directory = temporaryFolder(afterAll);

const CLEAN = {
  cluster: 'orders',
  nodeId: '010',
  dataDir: '/data',
  httpAddress: 'none',
  members: [{ nodeId: '010', peerAddress: '127.0.0.1:7201' }],
  autoRepair: true,
  floor: '1796000000000041',
  defaultTtlMs: 30_000,
  diskFloorBytes: 1_073_741_824,
  prefixQuotas: [{ prefix: '7', leases: 5, waiters: 0 }],
  logLevel: 'warn',
};
const LOADED = { ...CLEAN, floor: Number(CLEAN.floor) };
const JSON_TEXT = JSON.stringify(CLEAN, undefined, 2);
const YAML_TEXT = `# A comment.
cluster: orders
nodeId: &self 010
dataDir: /data
httpAddress: None
members:
  - nodeId: *self
    peerAddress: 127.0.0.1:7201
autoRepair: yes
floor: 1796000000000041
defaultTtl: 30s
diskFloor: 1GiB
prefixQuotas:
  - { prefix: 7, leases: 5, waiters: 0 }
logLevel: WARN
drain:
`;
const changed = (change: object): string => JSON.stringify({ ...CLEAN, ...change });
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');

function explain(name: string, content: string | Buffer, more: Partial<ConfigSources> = {}) {
  const file = join(directory, name);
  writeFileSync(file, content);
  return explainConfig({ file, environment: {}, flags: {}, ...more });
}

function problemsOf(...args: Parameters<typeof explain>): string[] {
  try {
    explain(...args);
  } catch (error) {
    if (error instanceof UsageError) return error.problems.map((problem) => problem.replaceAll(`${directory}/`, ''));
    throw error;
  }
  return [];
}

describe('a file', () => {
  it.each<[string, string, string | Buffer]>([
    ['YAML', 'a.yaml', YAML_TEXT],
    ['YAML with a BOM, CRLF and a start marker', 'a.YML', `\ufeff---\n${YAML_TEXT}`.replaceAll('\n', '\r\n')],
    ['YAML with bare carriage returns', 'a.yaml', YAML_TEXT.replaceAll('\n', '\r')],
    [
      'no-break spaces in a comment, quotes and a name',
      'a.yaml',
      `#\u00a0\n$schema: ["\u00a0", a\u00a0b]\n${YAML_TEXT}`,
    ],
    ['YAML without an extension', 'a', YAML_TEXT],
    ['JSON under a YAML name', 'a.yaml', JSON_TEXT.replaceAll('  ', '\t')],
    ['comments', 'a.conf', `// One.\n${JSON_TEXT.replace('"autoRepair"', '/* Two. */ "autoRepair"')}`],
    ['trailing commas', 'a.json', JSON_TEXT.replace(/\n *[}\]]/g, ',$&')],
    ['a BOM', 'a.json', `\ufeff${JSON_TEXT}`],
    ['$schema', 'a.json', changed({ $schema: './config.schema.json' })],
    ['quoted scalars', 'a.json', changed({ defaultTtlMs: '30000', autoRepair: 'TRUE', logLevel: 'Warn' })],
    ['units', 'a.json', changed({ defaultTtlMs: '0.5m', diskFloorBytes: '1024MiB' })],
    ['lists as strings', 'a.json', changed({ members: '010=127.0.0.1:7201,', prefixQuotas: '7=5/0' })],
    ['lists of strings', 'a.json', changed({ members: ['010=127.0.0.1:7201'], prefixQuotas: ['7=5/0'] })],
  ])('with %s equals the clean file', (_, name, content) => {
    const { config, warnings } = explain(name, content);
    expect(config).toMatchObject(LOADED);
    expect(config).toEqual(explain('clean.json', JSON_TEXT).config);
    expect(warnings).toEqual([]);
  });

  it.each([
    ['a.json', '{\r\n  "a": 1\r\n  "b": 2}', 'a.json:3:3: the file is not JSON: comma expected'],
    ['a.json', '\ufeff{"drain": 30s}', 'a.json:1:13: the file is not JSON: names and strings need double quotes'],
    ['a.json', '{\u00a0"a": 1}', 'a.json:1:2: the file is not JSON: unexpected character U+00A0'],
    ['a.json', '{\n# note\n}', 'a.json:2:1: the file is not JSON: a comment must begin with //'],
    ['a.json', '{"dataDir": "C:\\data"}', 'a.json:1:13: the file is not JSON: invalid escape'],
    ['a.json', 'cluster: a', 'a.json:1:1: the file is not JSON: it must begin with {; the name of a YAML file'],
    ['a.json', utf16(JSON_TEXT), 'the file contains a NUL character; save it as UTF-8 text'],
    ['a.json', changed({ cluster: 7 }), 'not 7; put the name in quotes'],
    ['a.json', changed({ members: 'localhost:7201' }), 'members[0] must be {"nodeId"'],
    ['a.yaml', ' \n', 'a.yaml is empty'],
    ['a.yaml', 'autoRepair: no\rcluster:\u00a0a', 'a.yaml:2:9: unexpected character U+00A0 (a no-break space)'],
    ['a.yaml', 'members:\n\u00a0\u00a0- a', 'a.yaml:2:1: unexpected character U+00A0'],
    ['a.yaml', 'dataDir: /data\u00a0# mine', 'a.yaml:1:15: unexpected character U+00A0'],
    ['a.yaml', 'hold: 30\u202fs', 'a.yaml:1:9: unexpected character U+202F'],
    ['a.yaml', '- a', 'a.yaml:1:1: the file must contain one JSON object or YAML mapping'],
    ['a.yaml', 'members:\n\t- a', 'a.yaml:2:1: the file is not valid YAML: Tabs'],
    ['a.yaml', 'autoRepair: no\nautoRepair: yes', 'a.yaml:2:1: the file is not valid YAML: Map keys must be unique'],
    [
      'a.yaml',
      'autoRepair: no\n---\nautoRepair: yes',
      'a.yaml:2:1: the file is not valid YAML: it contains more than one',
    ],
    ['a.yaml', 'cluster: !env NAME', 'a.yaml:1:10: the file is not valid YAML: Unresolved tag: !env'],
    ['a.yaml', 'cluster: *name', 'a.yaml cannot be parsed: Unresolved alias'],
    ['a.yaml', `${YAML_TEXT}hold: &a [*a]`, 'a.yaml:17:1: hold must be a number with a unit'],
    ['a.yaml', YAML_TEXT.replace(':7201', ''), 'a.yaml:8:18: members[0].peerAddress must be host:port'],
    ['a.json', JSON_TEXT.replace(':7201', ''), 'a.json:9:22: members[0].peerAddress must be host:port'],
    ['a.yaml', `${YAML_TEXT}queue_limit: 1`, 'a.yaml:17:1: unknown setting queue_limit; did you mean queueLimit?'],
    ['a.yaml', `${YAML_TEXT}hold: 30`, 'a.yaml:17:1: hold must be a number with a unit (ms, s, m, h or d)'],
    ['a.yaml', `${YAML_TEXT}memoryQuota: 64M`, 'a.yaml:17:1: memoryQuota must be a number with a unit (B,'],
    ['a.yaml', `${YAML_TEXT}hold: 2d`, 'holdMs must be an integer from 0 to 86400000, not 172800000 ("2d")'],
    ['a.yaml', `${YAML_TEXT}defaultTtlMs: 9000`, 'a.yaml:17:1: defaultTtlMs is also set by a.yaml:11:1; '],
    ['a.yaml', `${YAML_TEXT}electionMax: 20s`, 'a.yaml:11:1 and a.yaml:17:1: defaultTtlMs (30000) must be'],
    ['a.yaml', `${YAML_TEXT}accessFile:`, 'a.yaml:17:1: accessFile must not be empty'],
  ])('%s (%#) has one problem, with its position and cause', (name, content, problem) => {
    expect(problemsOf(name, content)).toEqual([expect.stringContaining(problem)]);
  });

  it('in JSON may not repeat a key, at any depth', () => {
    const text = JSON_TEXT.replace('{', '{"autoRepair": true,').replace('"leases"', '"leases": 1, "leases"');
    expect(problemsOf('a.json', text)).toEqual([
      expect.stringContaining(':12:3: this field is repeated'),
      expect.stringMatching(/:\d+:20: this field is repeated/),
    ]);
  });
});

it('a maxClusterVersion below the baseline is an error, because the node could not keep it', () => {
  expect(() => explain('a.yaml', `${YAML_TEXT}\nmaxClusterVersion: 7`)).toThrow(/maxClusterVersion must be .*\b8\b/);
});

describe('an alias', () => {
  const text = YAML_TEXT.replace('httpAddress: None', '');
  const address = '127.0.0.1:9';

  it.each([
    ['the file', `metricsAddress: ${address}\ngrantFreezeMs: 2000`, {}],
    ['variables', '', { environment: { FENCEPOST_METRICS_ADDRESS: address, FENCEPOST_GRANT_FREEZE: '2s' } }],
    ['flags', 'httpAddress: none\nhold: 1s', { flags: { metricsAddress: address, grantFreezeMs: '2000' } }],
  ])('works in %s', (_, lines, sources) => {
    expect(explain('a.yaml', text + lines, sources)).toMatchObject({
      config: { httpAddress: address, holdMs: 2_000 },
      warnings: [],
    });
  });

  it('is rejected beside the first name', () => {
    const environment = { FENCEPOST_HOLD: '1s', FENCEPOST_GRANT_FREEZE: '1s' };
    expect(() => explain('a.yaml', text, { environment })).toThrow('are one setting');
  });

  it.each([
    [`metricsAddress: ${address}`, 'metricsAddress and httpAddress are one setting'],
    ['grantFreeze: 1s\nhold: 2s', 'hold and grantFreeze are one setting'],
    ['grantFreeze: 30', 'grantFreeze must be a number with a unit'],
    ['grantFreeze:', 'grantFreeze must not be empty'],
  ])('is rejected in %j', (lines, problem) => {
    expect(problemsOf('a.yaml', YAML_TEXT + lines)).toEqual([expect.stringContaining(problem)]);
  });
});

describe('variables and flags', () => {
  it('take units and any letter case, and override either spelling', () => {
    const environment = {
      FENCEPOST_DISK_FLOOR: '1kB',
      FENCEPOST_AUTO_REPAIR: 'FALSE\r',
      FENCEPOST_PREFIX_QUOTAS: 'None',
    };
    const { config, warnings } = explain('a.yaml', YAML_TEXT, { environment, flags: { defaultTtlMs: '1m' } });
    expect(config).toMatchObject({ diskFloorBytes: 1_000, autoRepair: false, prefixQuotas: [], defaultTtlMs: 60_000 });
    expect(warnings).toEqual([]);
  });

  it('need a unit unless the name has one', () => {
    const more = { environment: { FENCEPOST_HOLD: '5', FENCEPOST_TICK_MS: '5' }, flags: { drain: '5' } };
    expect(problemsOf('a.json', JSON_TEXT, more)).toEqual([
      expect.stringContaining('--drain: drain must be a number with a unit'),
      expect.stringContaining('FENCEPOST_HOLD: hold must be a number with a unit'),
    ]);
  });

  it('count as unset if a variable is empty', () => {
    const environment = { FENCEPOST_LOG_LEVEL: '', FENCEPOST_MEMBERS: ' ', FENCEPOST_DEFAULT_TTL: '' };
    expect(explain('a.json', JSON_TEXT, { environment }).config).toMatchObject(LOADED);
  });

  it.each(['ACCESS_FILE', 'PEER_CA_FILE', 'FLOOR', 'HOLD', 'HOLD_MS', 'MAX_CLUSTER_VERSION'])(
    'cannot give up a protection through an empty FENCEPOST_%s',
    (name) => {
      const [problem] = problemsOf('a.json', JSON_TEXT, { environment: { [`FENCEPOST_${name}`]: '' } });
      expect(problem).toMatch(new RegExp(`^FENCEPOST_${name}: \\w+ must not be empty`));
    },
  );
});

describe('~ in a path', () => {
  const environment = { HOME: '/home/ann' };

  it('is the home directory', () => {
    const { config } = explain('a.json', changed({ dataDir: '~/fp', accessFile: '~/roles.json' }), { environment });
    expect(config).toMatchObject({ dataDir: '/home/ann/fp', accessFile: '/home/ann/roles.json' });
    expect(problemsOf('a.json', changed({ dataDir: '~bob/fp' }))).toEqual([expect.stringContaining("another user's")]);
  });

  it('stays literal for a node whose data is in a folder named ~', () => {
    const before = process.cwd();
    onTestFinished(() => {
      process.chdir(before);
    });
    mkdirSync(join(directory, '~/old'), { recursive: true });
    process.chdir(directory);
    const { config, warnings } = explain('a.json', changed({ dataDir: '~/old' }), { environment });
    expect(config.dataDir).toBe(join(process.cwd(), '~/old'));
    expect(warnings).toEqual([expect.stringContaining('not the home directory')]);
  });
});
