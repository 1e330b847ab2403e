/** Calls and audit lines report why a lease ended, and the reason survives a leader change. */
import { describe, expect, it } from 'vitest';
import type { EndedView, LeaseView, ReleaseCall } from '../../../../src/base/api.js';
import { digestString, digestHex } from '../../../../src/base/digest.js';
import type { Domain } from '../../../../src/base/ids.js';
import { type Revision, ZERO_REVISION } from '../../../../src/base/revision.js';
import { MemoryCluster } from '../../../support/memory-cluster.js';
import { acquire, acquireOf, responseOf, endedOf, granted, refOf, release, renew, verify } from '../helpers.js';

const TTL_MS = 3_000;

async function forceRelease(cluster: MemoryCluster, node: string, lease: LeaseView, note: string): Promise<void> {
  const call = { type: 'forceRelease', ...refOf(lease), note } as const;
  const answer = responseOf(await cluster.answered(cluster.call(node, call)));
  expect(answer).toMatchObject({ type: 'forceRelease', released: true });
}

/** Ends one lease in each way. Returns each lease with its acquire and its expected end. */
async function ends(cluster: MemoryCluster, leader: string) {
  const all: { lease: LeaseView; call: ReturnType<typeof acquireOf>; told: Partial<EndedView> }[] = [];
  const take = async (domain: string, reason: EndedView['reason'], more: Partial<EndedView> = {}) => {
    const call = acquireOf(domain, { ttlMs: TTL_MS, holder: `holder of ${domain}` });
    const lease = await granted(cluster, leader, call);
    all.push({
      lease,
      call,
      told: { lease: refOf(lease), reason, by: '', note: '', currentToken: ZERO_REVISION, ...more },
    });
    return { lease, call };
  };
  const expired = await take('expired', 'expired');
  await cluster.until('expiry', () => cluster.replica(leader).context.lease.leases.size === 0);
  const given = await take('released', 'released');
  await release(cluster, leader, given.lease);
  const { call } = await take('withdrawn', 'withdrawn');
  const { domain, requestId } = call;
  await cluster.answered(cluster.call(leader, { type: 'withdraw', domain, requestId }));
  const forced = await take('forced', 'force_released', { by: 'addr:test', note: 'stuck\nfor hours' });
  await forceRelease(cluster, leader, forced.lease, 'stuck\nfor hours');
  // Another holder now takes the expired domain.
  const next = await granted(cluster, leader, acquireOf('expired', { ttlMs: 600_000 }));
  const first = all[0];
  if (first !== undefined) first.told = { ...first.told, currentToken: next.token };
  return { all, expired };
}

describe('the end reason', () => {
  it('is returned by Verify, Renew, Release and a repeated Acquire, before and after a leader change', async () => {
    const cluster = new MemoryCluster();
    let leader = await cluster.untilLeader();
    const { all } = await ends(cluster, leader);
    for (let round = 0; round < 2; round++) {
      for (const { lease, call, told } of all) {
        expect(endedOf(await verify(cluster, leader, lease))).toEqual(told);
        expect(endedOf((await renew(cluster, leader, lease))[0] ?? { type: 'nothing' })).toEqual(told);
        expect(endedOf(await acquire(cluster, leader, call))).toEqual(told);
        const answer = await release(cluster, leader, lease);
        // An earlier copy of the release succeeded, and so does this one.
        if (told.reason === 'released') expect(answer).toMatchObject({ released: true, ended: undefined });
        else expect(answer).toMatchObject({ released: false, ended: told });
      }
      cluster.kill(leader);
      const killed = leader;
      leader = await cluster.untilLeader();
      cluster.start(killed);
    }
  });

  it('is also returned for a token that was never granted or that predates this incarnation', async () => {
    const cluster = new MemoryCluster();
    const leader = await cluster.untilLeader();
    const { base } = cluster.genesis.numbering;
    const tokens = [
      [base, 'earlier_history'],
      [base + 1_000_000, 'never_granted'],
    ] as const;
    for (const [token, reason] of tokens) {
      const lease = { domain: 'd' as Domain, token: token as Revision };
      const told = { lease, reason, by: '', note: '', currentToken: ZERO_REVISION };
      expect(endedOf(await verify(cluster, leader, lease))).toEqual(told);
      expect(endedOf((await renew(cluster, leader, lease))[0] ?? { type: 'nothing' })).toEqual(told);
      const call: ReleaseCall = { type: 'release', lease };
      expect(responseOf(await cluster.answered(cluster.call(leader, call)))).toMatchObject({
        released: false,
        ended: told,
      });
    }
  });
});

describe('audit lines', () => {
  const OF = ['domain', 'token', 'holder', 'principal', 'request'];

  async function lines(options: { auditGrants?: boolean; auditReleases?: boolean }) {
    const cluster = new MemoryCluster({ options });
    const leader = await cluster.untilLeader();
    const ended = await ends(cluster, leader);
    const logs = [...cluster.nodes.values()].flatMap((node) => node.logs.filter(({ level }) => level === 'audit'));
    return { logs, ...ended };
  }

  it('are written for expiries and force-releases, by the leader only', async () => {
    const { logs, all, expired } = await lines({});
    expect(logs.map(({ message }) => message)).toEqual(['lease expired', 'lease force-released']);
    const [lost, forced] = logs;
    expect(Object.keys(lost?.fields ?? {})).toEqual([...OF, 'reason', 'revision']);
    expect(lost?.fields).toMatchObject({
      domain: 'expired',
      token: expired.lease.token,
      holder: 'holder of expired',
      principal: 'addr:test',
      request: digestHex(digestString(expired.call.requestId)),
      reason: 'expired',
    });
    expect(lost?.fields['revision']).toBeGreaterThan(expired.lease.token);
    expect(forced?.fields).toMatchObject({
      domain: 'forced',
      reason: 'force_released',
      by: 'addr:test',
      note: 'stuck\nfor hours',
    });
    for (const { call } of all) expect(JSON.stringify(logs)).not.toContain(call.requestId);
  });

  it('are written for releases and withdrawals with auditReleases', async () => {
    const { logs } = await lines({ auditReleases: true });
    const told = logs.map(({ message, fields }) => `${message} ${fields['reason']}`);
    expect(told).toEqual([
      'lease expired expired',
      'lease released released',
      'lease released withdrawn',
      'lease force-released force_released',
    ]);
  });

  it('are written for grants with auditGrants', async () => {
    const { logs, all } = await lines({ auditGrants: true });
    const grants = logs.filter(({ message }) => message === 'lease granted');
    expect(grants).toHaveLength(all.length + 1);
    expect(Object.keys(grants[0]?.fields ?? {})).toEqual([...OF, 'reason', 'revision', 'ttlMs']);
    expect(grants[0]?.fields).toMatchObject({ domain: 'expired', ttlMs: TTL_MS });
  });
});
