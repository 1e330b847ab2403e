/** The steps that give the clients, and the host of the backups, their new files. */
import { shellWord } from '../../../base/shell-word.js';
import { isLoopback } from '../../../base/address.js';
import { BACKUP_DOMAIN } from '../../../base/domain.js';
import { FOLDER_VARIABLE } from '../../../client/client-folder.js';
import { addressOf, ADMIN, BACKUP, type Deployment, type Schedule } from '../deployment.js';
import type { Plan } from '../plan.js';
import { BACKUPS } from './on-host.js';
import { commandLine, deployLine } from './shell.js';
import { chore, type Step, step, typedChore, WAIT } from './step.js';
import { namesOf, type Path } from './text.js';

export function clientSteps(plan: Plan, path: Path): Step[] {
  const { request, before, after, clients, task } = plan;
  const withToken = clients.all.filter(({ name, role }) => clients.tokens.has(name) && role !== 'backup');
  const added = withToken.filter((client) => clients.added.includes(client) && client.name !== ADMIN);
  const rotated = withToken.filter((client) => !clients.added.includes(client));
  const endpoints =
    before !== undefined && (plan.nodes.former.length > 0 || endpointsOf(before) !== endpointsOf(after));
  const roots = task?.type === 'rotate-ca' || task?.type === 'drop-old-ca';
  const lockedOut = [...clients.revoked, ...rotated.filter(({ name }) => clients.kept.has(name))];
  const until = task?.type === 'drop-old-ca' ? ' Until then they keep working, but still trust the old CA too.' : '';
  const chores: string[] = [];
  if (added.length > 0)
    chores.push(`Give each client its own folder, and set FENCEPOST_CLIENT_DIR to its path: ${namesOf(added)}.`);
  if (rotated.length > 0)
    chores.push(`Give each client with a new bearer token its folder again: ${namesOf(rotated)}.`);
  if (endpoints)
    chores.push(
      'Give each client its folder again, and restart it. The files endpoints, api-endpoints and env changed.',
    );
  if (roots)
    chores.push(
      `Give each client its folder again, and each browser the new ca.pem. All have the same ca.pem.${until}`,
    );
  return [
    ...chores.map(chore),
    ...typedChore(
      'Leases outlive a revoked bearer token until their TTL ends. Look for them, and end any with "fencepost force-release":',
      lockedOut.flatMap(({ prefixes }) =>
        prefixes.map((prefix) => `fencepost list ${prefix.startsWith('-') ? '-- ' : ''}${shellWord(prefix)}`),
      ),
    ),
    ...backupSteps(plan, path, endpoints || roots || clients.tokens.has(BACKUP) || request.syncs === true),
  ];
}

/** Returns the steps that follow the removal of all nodes. */
export function removalSteps({ backup }: Deployment, path: Path): Step[] {
  const last = chore(
    `Once no host is left to erase, delete ${path('.')}, which has the keys of the CAs and of the nodes. Also delete the clients' folders, which have their bearer tokens.`,
  );
  if (backup === undefined) return [last];
  if (isHere(backup)) return [...stopBackups(backup), last];
  const target = { name: BACKUP, host: backup.host };
  return [
    ...step(`End the scheduled backups. Their files stay in ${BACKUPS}`, [
      { type: 'uninstall', target, what: 'backups' },
    ]),
    last,
  ];
}

function endpointsOf({ nodes }: Deployment): string {
  return nodes.map((node) => addressOf(node, 'client')).join();
}

function backupSteps({ before, after, clients, task, schedules }: Plan, path: Path, changed: boolean): Step[] {
  const old = before?.backup;
  const { backup } = after;
  const stop = old === undefined || old.host === backup?.host ? [] : stopBackups(old);
  const program = schedules || task?.type === 'upgrade';
  if (backup === undefined && before === undefined)
    return [
      chore(`The cluster has no backups yet. To schedule them, run: ${deployLine(path, 'schedule-backups', 'HOST')}`),
    ];
  if (backup === undefined || !(changed || program)) return stop;
  const what = `a backup now and every ${backup.everyMs / 60_000} minutes`;
  return [
    ...stop,
    ...(before !== undefined && isHere(backup) && clients.tokens.has(BACKUP) ? awaitToken(path) : []),
    ...(isHere(backup)
      ? typedChore(
          `Save ${what}. Give this command to your scheduler, or run ${path(`${BACKUP}/install.sh`)} as root:`,
          [
            `${FOLDER_VARIABLE}=${path(BACKUP)} fencepost snapshot save ${path(`${after.cluster}.backup`)} --keep ${backup.keep}`,
          ],
        )
      : step(`Save ${what}, and keep the latest ${backup.keep} in ${BACKUPS}`, [
          { type: 'install', target: { name: BACKUP, host: backup.host }, effect: 'none', program },
        ])),
  ];
}

/** Nodes that run from their folders poll the access file. Once one has the token, `health` waits for the others. */
function awaitToken(path: Path): Step[] {
  const get = `${FOLDER_VARIABLE}=${path(BACKUP)} fencepost get ${BACKUP_DOMAIN} >/dev/null 2>&1`;
  return typedChore("Wait until the nodes have read the backup's bearer token:", [
    `for try in $(seq 60); do ${get} && break; sleep 1; done`,
    commandLine(WAIT),
  ]);
}

function stopBackups(old: Schedule): Step[] {
  if (isHere(old)) return [chore('Stop the scheduled backups on this machine.')];
  return step('Stop the scheduled backups on their old host', [
    { type: 'stop backups', target: { name: BACKUP, host: old.host } },
  ]);
}

function isHere({ host }: Schedule): boolean {
  return isLoopback({ host, port: 0 });
}
