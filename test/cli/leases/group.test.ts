/** `fencepost group`. */
import { expect, it } from 'vitest';
import type { DomainView } from '../../../src/base/api.js';
import type { Domain } from '../../../src/base/ids.js';
import type { Revision } from '../../../src/base/revision.js';
import { LEASE, type Replies, run } from '../kit.js';

function held(name: string, member: string, token: number): DomainView {
  const domain = `mail/${name}` as Domain;
  const metadata = Object.entries({ member, shards: '12' });
  const lease = { ...LEASE, domain, token: token as Revision, holder: `host-${member}`, metadata };
  return { domain, lease, leftMs: 0, queueLength: 0, coolDownLeftMs: 0 };
}

const DOMAINS = [
  held('members/a', 'a', 2),
  held('members/b', 'b', 1),
  held('members/nested/members/x', 'x', 3),
  ...[0, 1, 10, 12, 2].map((slot) => held(`shards#${slot}`, 'b', 20 + slot)),
  held('shards#3', 'c', 23),
  held('shards-old', 'y', 4),
];

/** One domain to a page. */
const pages: Replies = (call) => {
  if (call.type !== 'list') throw new Error(`no list: ${call.type}`);
  const found = DOMAINS.find(({ domain }) => domain.startsWith(call.prefix) && domain > call.after);
  return { type: 'list', domains: found === undefined ? [] : [found], next: found?.domain ?? '' };
};

it('shows the members by rank, a former member and the unowned shards', async () => {
  expect((await run('group mail', pages)).out).toBe(`WORKER  STATE    COUNT  SHARDS
host-b  member       4  0-2,10
host-a  member       0
host-c  leaving      1  3
        unowned      7  4-9,11`);
});

it('adds ids and tokens with --json', async () => {
  expect(JSON.parse((await run('group mail --json', pages)).out)).toMatchObject({
    group: 'mail',
    shards: 12,
    workers: [{ id: 'b' }, { id: 'a' }, { holder: 'host-c', state: 'leaving', shards: [{ shard: 3, token: '23' }] }],
    unowned: [4, 5, 6, 7, 8, 9, 11],
  });
});

it('tells an empty group from an invalid name', async () => {
  expect(await run('group other', pages)).toMatchObject({ code: 0, out: 'The group other has no workers.' });
  expect(await run('group mail/', pages)).toMatchObject({ code: 2, calls: [] });
});
