/** The top of the page: health, banner, totals, members, alarms and warnings. */
import type { Activity } from '../api/activity-report.js';
import type { Status } from '../api/types.js';
import { alarmsOf, type Cluster, leaderOf, memberRows, type Notice, warningsOf } from '../model/cluster.js';
import { clock, count, duration, type Label } from '../model/format.js';
import { byId, type Child, h, render } from './dom.js';
import { badge, blank, sentence, token } from './parts.js';

/** A member can have many alarms or warnings. `fencepost status` lists them all. */
const MAX_NOTICES = 20;

export function renderCluster(cluster: Cluster, hasDeadlock: boolean): void {
  const { status, activity, health } = cluster;
  document.title = `${cluster.stale ? `${health.text} · ` : ''}${status?.cluster ?? 'Dashboard'} · Fencepost`;
  byId('dashboard').classList.toggle('stale', cluster.stale);
  // A node without a leader still measures itself.
  byId('charts').classList.toggle('stale', cluster.problem !== undefined || cluster.isLate);
  render('health', badge(headline(cluster, hasDeadlock)));
  render('banner', banner(cluster));
  if (status === undefined || activity === undefined) return;
  render('cluster-name', status.cluster);
  render('served-by', 'served by ', h('b', {}, status.nodeId));
  render('totals', ...totals(status, activity, cluster.stale));
  render(
    'cluster-facts',
    h('span', {}, `cluster version ${status.clusterVersion ?? 0}`),
    h('span', {}, 'revision ', token(status.appliedRevision ?? '0')),
  );
  render('members', ...members(status));
  renderNotices('alarms', 'alarm-list', alarmsOf(status));
  renderNotices('warnings', 'warning-list', warningsOf(status));
}

/** A problem of the cluster itself comes first. The others still have their notices. */
function headline({ health, missedWork }: Cluster, hasDeadlock: boolean): Label {
  if (health.tone !== 'good') return health;
  if (hasDeadlock) return { text: 'Possible deadlock', tone: 'warn' };
  return missedWork.some(({ verdict }) => verdict === 'exceeded') ? { text: 'Missed work', tone: 'warn' } : health;
}

function renderNotices(section: string, list: string, notices: readonly Notice[]): void {
  byId(section).hidden = notices.length === 0;
  render(
    list,
    ...notices.slice(0, MAX_NOTICES).map(({ node, text }) => h('li', {}, h('b', {}, node), ' ', text)),
    notices.length > MAX_NOTICES && h('li', {}, `fencepost status lists ${notices.length - MAX_NOTICES} more.`),
  );
}

function banner({ status, problem, updatedAt, isLate, stale }: Cluster): Child {
  if (!stale) return undefined;
  const node = status === undefined ? 'The node' : `Node ${status.nodeId}`;
  if (problem === undefined && isLate) {
    const age = updatedAt !== undefined && ` The data below dates from ${clock(updatedAt)}.`;
    return h('p', {}, h('strong', {}, `${node} has not responded yet.`), age);
  }
  if (problem === undefined) {
    const advice = 'The data below is its own copy and may be stale. Check that a majority of the members is running.';
    return h('p', {}, h('strong', {}, `${node} has no leader.`), ` ${advice}`);
  }
  return h(
    'p',
    {},
    h('strong', {}, `${node} is unreachable.`),
    problem !== '' && ` ${sentence({ message: problem })}`,
    updatedAt !== undefined && ` The data below is stale; it dates from ${clock(updatedAt)}.`,
    ' This page keeps retrying, and the other members may still be serving.',
  );
}

function totals(status: Status, { leases, waiters, samples }: Activity, stale: boolean): Element[] {
  const total = (id: string, name: string, value: string, detail: string, alert = false): Element =>
    h(
      'div.total',
      { id },
      h('dt', {}, name),
      h(alert ? 'dd.value.alert' : 'dd.value', { title: value }, value),
      h('dd.muted', {}, detail),
    );
  const leader = leaderOf(status);
  const lost = samples.reduce((sum, { changes }) => sum + changes.lost, 0);
  const seconds = Math.round(samples.reduce((sum, sample) => sum + sample.seconds, 0));
  const period = seconds < 60 ? `${seconds} s` : duration(Math.round(seconds / 60) * 60_000);
  return [
    total('leader', 'Leader', leader ?? 'none', `term ${status.term ?? 0}`, leader === undefined),
    total('lease-count', 'Leases', count(leases), stale ? 'last known' : 'held now'),
    total('waiter-count', 'Waiters', count(waiters), stale ? 'last known' : 'in queues'),
    total('loss-count', 'Losses', count(lost), `in the last ${period}`, lost > 0),
  ];
}

function members(status: Status): Element[] {
  return memberRows(status).map(({ key, node, address, state, lag, version }) =>
    h(
      'tr',
      { 'data-key': key },
      h('th', { scope: 'row', title: node }, node),
      h('td', {}, badge(state)),
      h('td.mono.muted.wide-only', { title: address }, address),
      h('td', { title: version }, version ?? blank()),
      h('td.number', {}, lag === undefined ? blank('The leader does not report it.') : count(lag)),
    ),
  );
}
