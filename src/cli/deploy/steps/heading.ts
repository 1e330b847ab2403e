/** Names the task above its steps, so that the operator notices a wrong one before following them. */
import { ownVersion } from '../../../server/node/version.js';
import { formerly } from '../nodes.js';
import type { Plan } from '../plan.js';
import type { Run } from '../run.js';
import { isRebuild, type Task } from '../task.js';
import { namesOf } from './text.js';

export function titleOf(plan: Plan): string {
  const parts = plan.before === undefined ? [`deploy ${namesOf(plan.nodes.all)}`] : partsOf(plan);
  return `Task for the cluster ${plan.after.cluster}: ${parts.join('; ')}.`;
}

/** Returns paragraphs. `adviceFor` says what a repetition means for the part of the task that remains. */
export function heading({ plan, repeats, remaining }: Run, adviceFor = adviceForPrintedSteps): string[] {
  const repetition = repeats && !plan.renews ? [`This command repeats the previous run. ${adviceFor(remaining)}`] : [];
  return [titleOf(plan), ...repetition, ...doubts(plan)];
}

/** Names each address that the previous run gave and this one replaces, because it may have been mistyped. */
function doubts({ nodes, task }: Plan): string[] {
  const mayBeNew = [...nodes.earlier, ...nodes.unconfirmed].map(({ name }) => name);
  return nodes.former
    .filter(({ name }) => mayBeNew.includes(name))
    .map(({ name, hosts: [host] }) => {
      const next =
        task?.type === 'move'
          ? `the data is not there, so do not go on: repeat this command with --mistyped ${host}`
          : `repeat this command with --mistyped ${host}, which also removes it from the certificate`;
      return `The previous run gave ${name} the address ${host}. If that was mistyped and the node never started there, ${next}.`;
    });
}

function adviceForPrintedSteps({ task, clients }: Plan): string {
  if (isRebuild(task)) {
    const advice =
      'It begins a new attempt with a higher token floor, which drops all leases again, so follow every step.';
    if (task.type !== 'recover') return advice;
    return `${advice} If the earlier attempt has written its backup but has not started the cluster, follow its steps in steps.log instead.`;
  }
  if (clients.tokens.size > 0) return 'It has made another new bearer token, so follow every step.';
  return 'If that task is unfinished, follow the steps from the first. Each is safe to repeat.';
}

function partsOf({ request, task, nodes, clients, renews, schedules }: Plan): string[] {
  const oldClients = clients.all.filter((client) => !clients.added.includes(client));
  const renamed = nodes.changed.filter((node) => !nodes.added.includes(node) && formerly(nodes, node) === node);
  const changed = {
    'replace the host of': task === undefined ? nodes.former : [],
    'replace the data of': nodes.emptied,
    [nodes.dropped.length > 0 ? 'change the certificate names of' : 'add certificate names for']: renamed,
    add: [
      ...nodes.unconfirmed.filter((node) => formerly(nodes, node) === node),
      ...nodes.added,
      ...clients.added.filter(({ role }) => role !== 'backup'),
    ],
    remove: nodes.removed,
    revoke: clients.revoked,
    'rotate the bearer token of': oldClients.filter(({ name }) => clients.tokens.has(name)),
    'drop the old bearer tokens of': oldClients.filter(({ name }) => clients.kept.has(name)),
  };
  const parts = [
    ...(task === undefined ? [] : [nameOf(task)]),
    ...Object.entries(changed).flatMap(([verb, named]) => (named.length === 0 ? [] : `${verb} ${namesOf(named)}`)),
    ...(schedules ? ['schedule the backups'] : []),
    ...(renews ? ['renew the certificates'] : []),
  ];
  if (parts.length > 0) return parts;
  return [request.started === true ? 'record that it runs' : 'install its folders'];
}

function nameOf(task: Task): string {
  if (task.type === 'restore') return `restore it from ${task.file}`;
  if (task.type === 'recover') return `recover it from ${task.survivor.name}`;
  return {
    bootstrap: 'bootstrap it again, without any data',
    move: 'move it to new machines',
    readdress: 'change its addresses',
    upgrade: `upgrade it to ${ownVersion()}`,
    apply: 'restart its nodes with their new settings',
    destroy: 'remove it from its hosts',
    'rotate-ca': 'trust new CAs (stage 1 of 3)',
    'switch-ca': 'switch to the new CAs (stage 2 of 3)',
    'drop-old-ca': 'drop the old CAs (stage 3 of 3)',
  }[task.type];
}
