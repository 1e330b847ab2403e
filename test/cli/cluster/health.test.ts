/** `health`, and `status` through one endpoint. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { GetStatusAnswer, PeerStatus } from '../../../src/base/api.js';
import { LATEST_CLUSTER_VERSION as LATEST } from '../../../src/base/cluster-version.js';
import { NOT_JOINED } from '../../../src/base/handshake.js';
import type { Incarnation, NodeId } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { canStop } from '../../../src/cli/cluster/can-stop.js';
import type { Cluster } from '../../../src/cli/connection/cluster.js';
import { errorWith } from '../../../src/client/errors.js';
import { HEADER, type Replies, run } from '../kit.js';

const AT = 5 as Revision;
const members = (unreachable = '') =>
  (['n1', 'n2', 'n3'] as NodeId[]).map((node) => ({
    node,
    directory: undefined,
    peerAddress: `${node}:7201`,
    voter: true,
    reachable: node !== unreachable,
    lag: 0,
  }));
const status = (node: string, more: Partial<GetStatusAnswer> = {}): GetStatusAnswer => ({
  type: 'getStatus',
  node: node as NodeId,
  leader: 'n2' as NodeId,
  role: node === 'n2' ? 'leader' : 'follower',
  term: 7,
  base: AT,
  lastRevision: AT,
  durableRevision: AT,
  committedRevision: AT,
  appliedRevision: AT,
  members: members(),
  alarms: [],
  limits: undefined,
  ...more,
});
const up = (node: string, more: Partial<GetStatusAnswer> = {}): PeerStatus => ({
  type: 'answered',
  node: node as NodeId,
  status: status(node, more),
  version: '2.0.0',
});
const DOWN: PeerStatus = { type: 'failed', node: 'n3' as NodeId, error: 'ECONNREFUSED' };

/** Only the endpoint `a:1` responds. */
function through(peers: readonly PeerStatus[], own = status('n1')): Replies {
  return (call, endpoint) => {
    if (endpoint !== 'a:1') return errorWith('UNREACHABLE', 'refused');
    return call.type === 'getStatus' && call.allMembers === true ? { ...own, peers } : own;
  };
}

it.each(['status', 'health'])('%s advises to replace a member that has lost its disk', async (command) => {
  const wiped = { ...DOWN, error: NOT_JOINED };
  const { out } = await run(`${command} --endpoints a:1`, through([up('n2'), wiped]));
  expect(out).toContain('run fencepost member replace');
});

it.each(['status', 'health'])('%s reports access files that differ, and tokens that expire', async (command) => {
  const caller = { principal: 'token:a', readablePrefixes: [''], warnings: ['a token expires'] };
  // n3 is older, and reports no digest.
  const against = (accessDigest: string) =>
    run(
      `${command} --endpoints a:1`,
      through([up('n2', { accessDigest }), up('n3')], status('n1', { accessDigest: 'ab', caller })),
    );
  const [same, different] = [await against('ab'), await against('none')];
  expect(same.out).toContain('warning: a token expires');
  expect(same.out).not.toContain('access files');
  expect(different.out).toContain('different access files (n1 has ab, n2 has none)');
  expect([same.code, different.code]).toEqual([0, command === 'health' ? 1 : 0]);
});

it.each(['status', 'health', 'health --json'])('%s prints each warning once, and exits with 0', async (command) => {
  const warnings = [{ message: 'renew it' }];
  const replies = through([up('n2'), up('n3', { warnings })], status('n1', { warnings }));
  const { code, out } = await run(`${command} --endpoints a:1`, replies);
  expect([code, out]).toEqual([0, expect.stringContaining('n1, n3: renew it')]);
});

describe('status without a leader', () => {
  const lost = { leader: undefined, role: 'follower' } as const;
  const empty = (node: string) => up(node, { ...lost, members: [] });

  it.each([
    [[up('n2', lost), empty('n3')], 'wait a few seconds'],
    [[empty('n2'), DOWN], 'start more nodes'],
    [
      [empty('n2'), empty('n3')],
      'the data directories of n2, n3 are empty; put the old disks back, or run fencepost recover',
    ],
  ])('counts no node with an empty directory towards the quorum (%#)', async (peers, advice) => {
    expect((await run('status --endpoints a:1', through(peers, status('n1', lost)))).out).toContain(advice);
  });
});

describe('the cluster version in status', () => {
  const at = (current: number, max: number) => ({ clusterVersion: { current, max } });

  it.each([
    [
      through([up('n2', at(LATEST, LATEST)), up('n3', at(LATEST, 1))], status('n1', at(LATEST, LATEST))),
      String(LATEST),
    ],
    [
      through([up('n2', at(1, 1)), up('n3', at(1, 2))], status('n1', at(1, 2))),
      '1, held back by n2 (older release or maxClusterVersion)',
    ],
    [through([up('n2', at(1, 2)), DOWN], status('n1', at(1, 2))), '1, held back by n3 (no response)'],
  ])('names the members that hold it back, and why: %#', async (replies, line) => {
    const { out } = await run('status --endpoints a:1', replies);
    expect(/^cluster version +(.*)$/m.exec(out)?.[1]).toBe(line);
  });
});

describe('health', () => {
  it.each<[string, Replies, number, string]>([
    ['all members are up', through([up('n2'), up('n3')]), 0, 'healthy: every member is up'],
    ['a member is down', through([up('n2'), DOWN]), 1, 'n3 is down: it did not respond to n1: ECONNREFUSED'],
    ['another member has an alarm', through([up('n2'), up('n3', { alarms: ['full\u001b'] })]), 1, 'n3: full\\'],
    ['the leader misses a member', through([up('n2', { members: members('n3') }), up('n3')]), 1, 'does not hear'],
    ['a member misses the leader', through([up('n2'), up('n3', { leader: undefined })]), 1, 'it knows no leader'],
    ['a follower reports no peers', through([]), 1, 'n3 could not be checked'],
    ['there is no leader', through([DOWN], status('n1', { leader: undefined })), 3, '1 of 3 voters responded'],
    ['no endpoint responds', () => errorWith('UNREACHABLE', 'refused'), 3, 'a:1 did not respond: refused'],
  ])('when %s', async (_, replies, code, text) => {
    const result = await run('health --endpoints a:1', replies);
    expect(result.out).toContain(text);
    expect([result.code, result.out.startsWith('healthy')]).toEqual([code, code === 0]);
  });

  it.each([
    ['other', 'correct --endpoints'],
    [HEADER.cluster, 'stop the nodes of all but one'],
  ])('when a second incarnation is called %s', async (cluster, advice) => {
    const header = { ...HEADER, cluster, incarnation: 'e'.repeat(32) as Incarnation };
    const { code, out } = await run('health --endpoints a:1,b:2', (_, endpoint) =>
      endpoint === 'a:1' ? status('n2') : { ...status('n1'), header },
    );
    expect([code, out]).toEqual([1, expect.stringMatching(`e at b:2.*${advice}`)]);
  });

  it('only warns of a wrong endpoint if all members are up, and prints one document with --json', async () => {
    const { code, out } = await run('health --endpoints a:1,b:2 --json', through([up('n2'), up('n3')]));
    expect([code, JSON.parse(out)]).toEqual([
      0,
      { healthy: true, leader: 'n2', problems: [], warnings: ['b:2 did not respond: refused'] },
    ]);
  });
});

describe('status through a follower', () => {
  const replies = through([up('n2', { members: members('n3'), alarms: ['disk is nearly full'] }), DOWN]);

  it("shows all members with their versions and alarms, and the leader's view of them", async () => {
    expect((await run('status --endpoints a:1', replies)).out).toContain(`
ENDPOINT  NODE  ROLE         TERM  COMMITTED  APPLIED  VERSION
a:1       n1    follower        7          5        5  1.2.3
via n1    n2    leader          7          5        5  2.0.0
via n1    n3    no response

MEMBER  PEER ADDRESS  PART   REACHABLE  LAG  DIRECTORY
n1      n1:7201       voter  yes          0  none
n2      n2:7201       voter  yes          0  none
n3      n3:7201       voter  no           0  none
n2: disk is nearly full
n3 did not respond to n1: ECONNREFUSED; start the node`);
  });

  it('keeps one entry of `nodes` for each endpoint with --json', async () => {
    expect(JSON.parse((await run('status --endpoints a:1 --json', replies)).out)).toMatchObject({
      nodes: [{ endpoint: 'a:1', node: 'n1', version: '1.2.3' }],
      otherNodes: [
        { via: 'n1', node: 'n2', version: '2.0.0', alarms: ['disk is nearly full'] },
        { via: 'n1', node: 'n3', error: 'ECONNREFUSED' },
      ],
    });
  });
});

it('health --wait outlasts a denial and a member that is down, and reports the last status at its limit', async () => {
  const rounds = [() => errorWith('UNAUTHENTICATED', 'unknown token'), through([up('n2'), DOWN])];
  let current: Replies;
  const recovering: Replies = (call, endpoint) => {
    if (!('allMembers' in call)) current = rounds.shift() ?? through([up('n2'), up('n3')]);
    return current(call, endpoint);
  };
  expect((await run('health --endpoints a:1 --wait 1m', recovering)).code).toBe(0);
  expect((await run('health --endpoints a:1 --wait 1ms', through([up('n2'), DOWN]))).code).toBe(1);
});

it('health warns of nodes from different runs of init, and exits with 0', async () => {
  // n3 is older, and reports no run.
  const against = (initRun: string) =>
    run('health --endpoints a:1', through([up('n2', { initRun }), up('n3')], status('n1', { initRun: 'a' })));
  expect((await against('a')).out).not.toContain('warning');
  const { code, out } = await against('none');
  expect([code, out]).toEqual([0, expect.stringContaining('runs of fencepost deploy (n1 has a, n2 has none)')]);
});

it('health warns of stopped backups only if no member can have sent one', async () => {
  const late = { withoutBackupMs: 3 * 3_600_000 };
  const beside = async (third: ReturnType<typeof up>) =>
    (await run('health --endpoints a:1', through([up('n2', late), third], status('n1', late)))).out;
  expect(await beside(up('n3', late))).toMatch(/^healthy.*warning: the scheduled backups have stopped.* 3h0m/s);
  for (const third of [up('n3'), DOWN]) expect(await beside(third)).not.toContain('backups');
});

it('health names a leader that was elected while it waited for a frozen member', async () => {
  let calls = 0;
  const replies: Replies = (...call) =>
    calls++ === 0 ? status('n1', { leader: undefined }) : through([up('n2'), DOWN])(...call);
  const { code, out } = await run('health --endpoints a:1', replies);
  expect([code, out]).toEqual([1, expect.not.stringContaining('no leader')]);
});

it('health counts a stopping node as down, and status shows it', async () => {
  const replies = through([up('n2'), up('n3', { stopping: true })]);
  const health = await run('health --endpoints a:1', replies);
  expect([health.code, health.out]).toEqual([1, expect.stringContaining('n3 is down: it is shutting down')]);
  expect((await run('status --endpoints a:1', replies)).out).toContain('n3 is shutting down');
  expect(JSON.parse((await run('status --endpoints a:1 --json', replies)).out)).toMatchObject({
    otherNodes: [{ node: 'n2' }, { node: 'n3', stopping: true }],
  });
});

describe('member can-stop', () => {
  it.each([
    ['n2', [up('n2'), up('n3')], 0, 'n2 can stop'],
    ['n3', [up('n2'), DOWN], 0, 'n3 can stop'],
    ['n2', [up('n2'), DOWN], 1, 'repair n3 first'],
    ['n1', [up('n2', { members: members('n3') }), up('n3')], 1, 'repair n3 first'],
    ['n1', [up('n2'), up('n3', { leader: undefined, members: [] })], 1, 'repair n3 first'],
    ['n2', [up('n2'), up('n3', { stopping: true })], 1, 'n3 is shutting down'],
    ['n3', [up('n2', { stopping: true }), up('n3')], 1, 'n2 is shutting down'],
    ['n3', [up('n2'), up('n3', { stopping: true })], 0, 'n3 can stop'],
    ['n3', [DOWN], 1, 'the leader n2 gives no status'],
    ['n9', [up('n2'), up('n3')], 1, 'not a member'],
  ])('judges the stop of %s in case %#', async (node, peers, exit, reason) => {
    const { code, out } = await run(`member can-stop ${node} --timeout-ms 1 --endpoints b:1,a:1`, through(peers));
    expect([code, out]).toEqual([exit, expect.stringContaining(reason)]);
  });

  it('outlasts an election while another endpoint hangs', async () => {
    const views = [[DOWN], [up('n2'), DOWN]];
    const ask = (endpoint: string): Promise<unknown> =>
      endpoint === 'a:1'
        ? Promise.resolve({ answer: status('n1', { peers: views.shift() ?? [] }) })
        : new Promise(() => undefined);
    const cluster = { endpoints: ['b:1', 'a:1'], ask } as unknown as Cluster;
    expect(await canStop(cluster, 'n3' as NodeId, 60_000)).toMatchObject({ canStop: true });
  });

  it('fails if no endpoint responds', async () => {
    expect((await run('member can-stop n1')).code).toBe(3);
  });
});

describe("the leader's verdicts", () => {
  const judged = (conditions: Record<string, string>, otherwise?: string) =>
    members().map((member) => {
      const condition = conditions[member.node] ?? otherwise;
      return { ...member, ...(condition && { verdict: { condition, reason: `${member.node} is ${condition}` } }) };
    });
  const leaderSees = (conditions: Record<string, string>) => up('n2', { members: judged(conditions, 'working') });
  /** The first status has an unproven member, and all later ones have none. */
  function provenLater(): Replies {
    const rounds = [through([leaderSees({ n3: 'unproven' }), up('n3')])];
    return (call, endpoint) =>
      (('allMembers' in call ? rounds.shift() : undefined) ?? through([leaderSees({}), up('n3')]))(call, endpoint);
  }

  it.each([
    ['n1', { n3: 'no_large_messages' }, 1, 'n3 is no_large_messages'],
    ['n2', { n3: 'unsteady' }, 1, 'n3 is unsteady'],
    ['n1', { n3: 'from_a_newer_release' }, 1, 'n3 is from_a_newer_release'],
    ['n3', { n3: 'stuck' }, 0, 'n3 can stop'],
    ['n1', { n3: 'slow_disk' }, 0, 'n3 is slow_disk'],
    ['n3', { n3: 'damaged_disk' }, 0, 'so it may not start again'],
    ['n1', { n3: 'no_descriptors' }, 1, 'n3 is no_descriptors'],
    ['n1', { n1: 'no_descriptors', n2: 'no_descriptors', n3: 'no_descriptors' }, 0, 'n1 can stop'],
  ])('decide whether %s can stop beside %j', async (node, conditions, exit, reason) => {
    const replies = through([leaderSees(conditions), up('n3')]);
    const { code, out } = await run(`member can-stop ${node} --timeout-ms 1 --endpoints a:1`, replies);
    expect([code, out]).toEqual([exit, expect.stringContaining(reason)]);
  });

  it.each(['health', 'member can-stop n1 --timeout-ms 1'])('are awaited by %s after a restart', async (command) => {
    const { code, out } = await run(`${command} --endpoints a:1`, provenLater());
    expect([code, out]).toEqual([0, expect.not.stringContaining('unproven')]);
  });

  it.each(['--wait 0s', '--timeout-ms 1'])('are not awaited for longer than health %s allows', async (limit) => {
    const rounds = [seen('unproven'), seen('unproven'), seen('working')];
    const { code, out } = await run(`health ${limit} --endpoints a:1`, slowly(...rounds));
    expect([code, out]).toEqual([0, expect.stringContaining('warning: n3 is unproven')]);
  });

  /** Each poll gets the next list of peers, six seconds after the last one. */
  function slowly(...rounds: PeerStatus[][]): Replies {
    let nowMs = 0;
    const clock = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
    onTestFinished(() => {
      clock.mockRestore();
    });
    return (call, endpoint) => {
      const [peers = []] = rounds;
      if ('allMembers' in call) {
        nowMs += 6_000;
        if (rounds.length > 1) rounds.shift();
      }
      return through(peers)(call, endpoint);
    };
  }
  const seen = (condition: string, more = {}) => [leaderSees({ n3: condition }), up('n3', more)];

  it('get their full time if a member returns late in the wait', async () => {
    const replies = slowly([leaderSees({ n3: 'silent' }), DOWN], seen('unproven'), seen('working'));
    expect((await run('member can-stop n1 --endpoints a:1', replies)).code).toBe(0);
  });

  it('get their full time if the cluster forms late in the wait', async () => {
    const cutOff = { leader: undefined };
    const replies = slowly([DOWN], [DOWN], seen('unproven'), seen('silent', cutOff));
    expect((await run('health --wait 15s --endpoints a:1', replies)).code).toBe(1);
  });

  it('excuse a member that knows no leader only during the wait', async () => {
    const { code, out } = await run('health --endpoints a:1', slowly(seen('unproven', { leader: undefined })));
    expect([code, out]).toEqual([1, expect.stringContaining('n3 is down: it knows no leader')]);
  });

  it('name a member without descriptors, which cannot respond itself', async () => {
    const { code, out } = await run('health --endpoints a:1', through([leaderSees({ n3: 'no_descriptors' }), DOWN]));
    expect([code, out]).toEqual([1, expect.stringContaining('n3 is no_descriptors')]);
  });

  it('do not hide a broken path between the followers', async () => {
    const apart = (node: string) => ({ members: judged({ [node]: 'no_large_messages' }) });
    const replies = through([leaderSees({}), up('n3', apart('n1'))], status('n1', apart('n3')));
    const codeOf = async (command: string) => (await run(`${command} --timeout-ms 1 --endpoints a:1`, replies)).code;
    expect([await codeOf('health'), await codeOf('member can-stop n2'), await codeOf('member can-stop n1')]).toEqual([
      1, 1, 0,
    ]);
  });

  it('keep the leader if only one follower has noticed that the path between them is broken', async () => {
    const replies = through([leaderSees({}), up('n3')], status('n1', { members: judged({ n3: 'unproven' }) }));
    expect((await run('member can-stop n2 --timeout-ms 1 --endpoints a:1', replies)).code).toBe(1);
  });
});

describe('missed work', () => {
  const check = (domain: string, verdict: string, limit = 'every') => ({
    domain,
    limit,
    limitMs: 5_000,
    ageMs: 9_000,
    verdict,
  });
  const follower = [
    check('skewed', 'exceeded'),
    check('ran', 'met'),
    check('late', 'exceeded'),
    check('restored', 'pending'),
  ];
  const leader = [
    ...['ran', 'restored', 'late'].map((domain) => check(domain, 'unknown')),
    check('skewed', 'met'),
    check('hung', 'exceeded', 'hold'),
  ];
  const replies = through([up('n2', { limitChecks: leader }), up('n3')], status('n1', { limitChecks: follower }));

  it.each(['status', 'health'])('is listed once by %s, which still exits with 0', async (command) => {
    const { code, out } = await run(`${command} --endpoints a:1`, replies);
    expect(out.match(/^(missed work|warning): .*/gm)).toEqual([
      'missed work: late is overdue: nobody has acquired it for 9s, and its limit is 5s; see fencepost history late',
      'missed work: hung is held too long: its lease is 9s old, and its limit is 5s; see fencepost get hung',
      expect.stringContaining('warning: restored has an unknown last run: none is on record'),
    ]);
    expect(code).toBe(0);
  });

  it('is a field of the JSON only if a node has checked a limit', async () => {
    const json = async (given: Replies): Promise<unknown> =>
      JSON.parse((await run('health --json --endpoints a:1', given)).out);
    const missedWork = [check('late', 'exceeded'), check('hung', 'exceeded', 'hold'), check('restored', 'unknown')];
    expect(await json(replies)).toMatchObject({ healthy: true, missedWork });
    expect(await json(through([up('n2'), up('n3')]))).not.toHaveProperty('missedWork');
  });
});
