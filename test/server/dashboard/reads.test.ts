/** The dashboard's lease table and member list, against scripted responses. */
import { describe, expect, it } from 'vitest';
import { ApiError, type ListRequest } from '../../../src/server/dashboard/api/client.js';
import type { Status } from '../../../src/server/dashboard/api/types.js';
import { alarmsOf, memberRows, warningsOf } from '../../../src/server/dashboard/model/cluster.js';
import { LeasePage, PAGE_ROWS } from '../../../src/server/dashboard/model/lease-page.js';

const NAMES = Array.from({ length: 5_000 }, (_, at) => `d${String(at).padStart(4, '0')}`);

async function searched(contains: string, after = '', names = NAMES) {
  const lists: string[] = [];
  const api = {
    list: ({ pageToken, pageSize, freshness }: ListRequest) => {
      lists.push(freshness);
      const rest = names.filter((name) => name > pageToken);
      const domains = rest.slice(0, pageSize).map((name) => ({ name }));
      return Promise.resolve({ domains, nextPageToken: rest.length > pageSize ? (rest[pageSize - 1] ?? '') : '' });
    },
    semaphores: (prefix: string, pageToken: string) => {
      const [name, more] = NAMES.filter((each) => each.startsWith(prefix) && each > pageToken);
      return Promise.resolve({
        semaphores: name === undefined ? [] : [{ name, slots: 1_000 }],
        nextPageToken: more === undefined ? '' : (name ?? ''),
      });
    },
    get: (name: string) => Promise.resolve({ name, queueLength: 1 }),
  };
  const page = new LeasePage({ api, freshness: () => 'FRESHNESS_LINEARIZABLE' }, { prefix: '', contains, after });
  const step = (): Promise<number> => page.step(new AbortController().signal);
  do await step();
  while (page.scan === 'running');
  return { page, lists, step };
}

it('the table has one row for a semaphore, wherever a page ends', async () => {
  const names = NAMES.slice(0, 40);
  const slots = names.flatMap((name, at) =>
    at % 7 === 0 ? Array.from({ length: 1_000 }, (_, slot) => `${name}#${slot}`) : [],
  );
  const listed = [...names.slice(1), ...slots].sort();
  const found: unknown[] = [];
  let after = '';
  do {
    const { page, lists } = await searched('', after, listed);
    const local = lists.filter((freshness) => freshness === 'FRESHNESS_LOCAL');
    expect(lists.length - local.length).toBeLessThan(6);
    // One local read finds the age of each large semaphore.
    expect(local).toHaveLength(page.semaphores.length);
    found.push(...(page.rows ?? []).map(({ name }) => [name, page.semaphores.some((each) => each.name === name)]));
    after = page.next;
  } while (after !== '');
  expect(found).toEqual(names.map((name, at) => [name, at % 7 === 0]));
});

it('a sorted table pages by position', async () => {
  const domains = NAMES.slice(0, 20)
    .map((name, queueLength) => ({ name, queueLength }))
    .reverse();
  const api = {
    list: () => Promise.resolve({ domains, scan: {} }),
    semaphores: () => Promise.resolve({}),
    get: () => expect.fail(),
  };
  const query = { prefix: '', contains: '', after: String(PAGE_ROWS), sort: 'queue' } as const;
  const page = new LeasePage({ api, freshness: () => 'FRESHNESS_LINEARIZABLE' }, query);
  await page.step(new AbortController().signal);
  expect(page).toMatchObject({ rows: domains.slice(PAGE_ROWS), next: '' });
});

describe('a search', () => {
  it('yields every match once across its pages', async () => {
    const found: string[] = [];
    let after = '';
    do {
      const { page } = await searched('77', after);
      expect(page.rows?.length).toBeLessThanOrEqual(PAGE_ROWS);
      found.push(...(page.rows ?? []).map(({ name }) => name));
      after = page.next;
    } while (after !== '');
    expect(found).toEqual(NAMES.filter((name) => name.includes('77')));
  });

  it('of many domains asks the leader once, and then refreshes only its matches', async () => {
    const { page, lists, step } = await searched('D4999');
    await step();
    expect(lists).toEqual(['FRESHNESS_LINEARIZABLE', ...Array<string>(4).fill('FRESHNESS_LOCAL')]);
    expect(page).toMatchObject({ scan: 'done', scanned: 5_000, rows: [{ name: 'd4999', queueLength: 1 }] });
  });

  it('of few domains also finds later matches', async () => {
    const names = ['a1'];
    const { page, step } = await searched('1', '', names);
    names.push('b1');
    await step();
    expect(page.rows).toEqual([{ name: 'a1' }, { name: 'b1' }]);
  });

  it('keeps its rows through an outage, but not through a denial', async () => {
    const { page } = await searched('d0001');
    page.failed(new TypeError('Failed to fetch'));
    expect(page.rows).toHaveLength(1);
    page.failed(new ApiError({ code: 'permission_denied' }));
    expect(page.rows).toBeUndefined();
  });
});

describe('the members', () => {
  const members = ['n1', 'n2', 'n3', 'n4'].map((nodeId) => ({ nodeId, voter: nodeId !== 'n4' }));
  const leader: Status = {
    nodeId: 'n2',
    role: 'ROLE_LEADER',
    version: '2',
    alarms: ['disk'],
    members: members.map((member, lag) => ({ ...member, lag: String(lag), reachable: member.nodeId !== 'n3' })),
  };
  const peers = [{ nodeId: 'n2', status: leader }, { nodeId: 'n3', error: 'refused' }, { nodeId: 'n4' }];
  const follower: Status = { nodeId: 'n1', leaderId: 'n2', version: '1', members, peers };
  const rows = (status: Status): unknown[] =>
    memberRows(status).map(({ state, lag, version }) => [state.text, lag, version]);

  it("have the leader's lag on a follower's page", () => {
    expect(rows(follower)).toEqual([
      ['follower', 0, '1'],
      ['leader', 1, '2'],
      ['unreachable', undefined, undefined],
      ['learner', 3, undefined],
    ]);
    expect(alarmsOf(follower)).toEqual([
      { node: 'n2', text: 'disk' },
      { node: 'n3', text: 'gave no status: refused' },
    ]);
  });

  it.each([
    ['no_descriptors', 'no descriptors', 'the cause'],
    ['no_large_messages', 'no large messages', 'refused'],
    ['working', 'no status', 'refused'],
  ])('keep the verdict %s on a member that replies only to the leader', (condition, state, cause) => {
    const member = { nodeId: 'n3', reachable: true, condition, reason: 'the cause' };
    const status = { ...leader, leaderId: 'n2', members: [member], peers: [{ nodeId: 'n3', error: 'refused' }] };
    expect(memberRows(status)[0]?.state).toEqual({ text: state, tone: 'bad' });
    expect(alarmsOf(status)).toContainEqual({ node: 'n3', text: `gave no status: ${cause}` });
  });

  it('show the verdict of a newer leader', () => {
    const judged = [{ nodeId: 'n3', reachable: true, condition: 'too_hot' }];
    expect(memberRows({ ...leader, leaderId: 'n2', members: judged })[0]?.state.text).toBe('too hot');
  });

  it('show a member that is shutting down', () => {
    expect(memberRows({ ...follower, stopping: true })[0]?.state).toEqual({ text: 'stopping', tone: 'bad' });
  });

  it('have no lag without a leader', () => {
    expect(rows({ ...follower, leaderId: '', role: 'ROLE_CANDIDATE' })[0]).toEqual(['candidate', undefined, '1']);
  });
});

it('lists each warning once, with the members that report it', () => {
  const warnings = [{ message: 'renew it' }];
  const peers = [{ nodeId: 'n1', status: { nodeId: 'n1', warnings } }];
  expect(warningsOf({ nodeId: 'n2', warnings, peers, caller: { principal: 'a', warnings: ['a token'] } })).toEqual([
    { node: 'n1, n2', text: 'renew it' },
    { node: 'n2', text: 'a token' },
  ]);
});
