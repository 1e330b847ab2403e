import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import type { NodeId } from '../../../src/base/ids.js';
import { acquireOf, granted, refOf, release } from './helpers.js';
import { heldScene, wait } from './waiters/kit.js';

const DOCS = readFileSync('docs/metrics.md', 'utf8');

const namesIn = (text: string): string[] => [...text.matchAll(/`(\w+)`/g)].map(([, name = '']) => name);

/** Returns the fields that the docs list for a message. */
function documented(message: string): string[] {
  const cell = new RegExp(`^\\| \`${message}\` +\\|.+\\|(.+)\\|$`, 'm').exec(DOCS)?.[1] ?? '';
  const table = /^\| lease field.*?\n\n/ms.exec(DOCS)?.[0] ?? '';
  const leaseFields = namesIn((table.match(/^\| `\w+`/gm) ?? []).join());
  return [...(cell.includes('the lease fields') ? leaseFields : []), ...namesIn(cell)].sort();
}

it('each audit line has exactly the fields that the docs list', async () => {
  const { cluster, leader, followers, lease } = await heldScene({
    options: { auditGrants: true, auditReleases: true },
  });
  await wait(cluster, leader, 'second', { ttlMs: 3_000 });
  await release(cluster, leader, lease);
  const stuck = await granted(cluster, leader, acquireOf('stuck'));
  cluster.call(leader, { type: 'forceRelease', ...refOf(stuck), note: 'stuck' });
  cluster.call(leader, { type: 'changeLimits', change: { queueLimit: 50 } });
  cluster.call(leader, {
    type: 'changeMembers',
    change: { type: 'remove', node: followers[0] as NodeId },
    force: false,
  });
  await cluster.run(5_000);
  const lines = cluster.node(leader).logs.filter(({ level }) => level === 'audit');
  expect(new Set(lines.map(({ message }) => message)).size).toBe(6);
  for (const { message, fields } of lines) expect(Object.keys(fields).sort(), message).toEqual(documented(message));
  const grants = lines.filter(({ message }) => message === 'lease granted').map(({ fields }) => fields);
  expect(grants.map(({ reason }) => reason)).toEqual(['acquired', 'handoff', 'acquired']);
  for (const { revision, token } of grants) expect(revision).toBe(token);
});
