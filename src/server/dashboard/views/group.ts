/** The panel of a group: its workers and their shards. */
import { count } from '../model/format.js';
import type { Session } from '../model/session.js';
import { byId, type Child, h, render } from './dom.js';
import { badge, domainLink, staleBadge, userText } from './parts.js';

export function renderGroup({ group, cluster, route }: Session): void {
  byId('group').hidden = (group?.assignment?.workers.length ?? 0) === 0;
  if (group?.assignment === undefined) return;
  const { name, problem } = group;
  const { shards, workers, unowned } = group.assignment;
  const owned = `${count(shards - unowned.length)} of ${count(shards)} shards owned`;
  render('group-name', `Group ${name}`);
  render(
    'group-state',
    badge({ text: owned, tone: unowned.length === 0 ? 'good' : 'warn' }),
    staleBadge(cluster.stale || problem !== undefined),
  );
  const rows = workers.map((worker) => {
    const links = worker.shards.map(({ shard, lease }) => domainLink(route, lease.domain, String(shard)));
    return row(
      worker.id,
      links,
      worker.isLeaving && badge({ text: 'leaving', tone: 'plain' }),
      ' ',
      userText(worker.holder),
    );
  });
  if (unowned.length > 0) rows.unshift(row('', unowned.map(String), badge({ text: 'unowned', tone: 'warn' })));
  render('group-rows', ...rows);
}

function row(key: string, shards: readonly Child[], ...owner: Child[]): Element {
  return h(
    'tr',
    { 'data-key': key },
    h('th', { scope: 'row' }, ...owner),
    h('td.number', {}, count(shards.length)),
    h('td', {}, h('ul.labels', {}, ...shards.map((shard) => h('li', {}, shard)))),
  );
}
