/** Fills the folders of the nodes and the clients. */
import { errorMessage } from '../../base/error-message.js';
import { BACKUP_INTERVAL_FILE } from '../../server/config/backup-interval.js';
import { RUNS_FILE } from '../../server/config/init-runs.js';
import { type Changes, SECRET } from '../cert/changes.js';
import { type Authorities, certifyNode, loadAuthorities } from '../cert/folder.js';
import { isFolderName } from '../cert/names.js';
import { writeAccess } from './access.js';
import { enterStage } from './ca-change.js';
import { commonSettingsOf, disagreements } from './common-settings.js';
import { writeDeployment } from './deployment.js';
import type { Plan } from './plan.js';
import type { Problems } from './request.js';
import { listRun, type Run } from './run.js';
import { clientEnvironment, clientFiles, nodeFiles, nodeSettings } from './templates.js';
import { updateFile, updateLines, updateSettings } from './updates.js';

const ROOTS = ['ca.pem', 'peer-ca.pem'];
const OF_NODE = [
  ...ROOTS,
  RUNS_FILE,
  BACKUP_INTERVAL_FILE,
  'node.yaml',
  'access.yaml',
  'server.pem',
  'server-key.pem',
  'peer.pem',
  'peer-key.pem',
];
const OF_CLIENT = ['ca.pem', 'env', 'token', RUNS_FILE];

/** Records the run's files in `changes`. Throws a usage error with the problems of the request and of the directory. */
export async function fillFolders(problems: Problems, changes: Changes, run: Run): Promise<void> {
  const plan = run.remaining;
  // The access file would repeat each problem of the request.
  const valid = problems.problems.length === 0;
  for (const problem of [...folderProblems(changes, plan), ...writeAccess(changes, plan, valid)])
    problems.addProblem(problem);
  const authorities = await prepareAuthorities(changes, plan, valid).catch((error: unknown): undefined => {
    problems.addProblem(errorMessage(error));
  });
  problems.finish();

  const written = { ...plan.before?.written };
  await fillNodes(changes, plan, authorities, written);
  fillClients(changes, plan, written);
  removeFolders(changes, plan);
  listRun(changes, run);
  const before = run.plan.before && { ...run.plan.before, written: undefined };
  const latest = { flags: run.command, request: plan.request, stamp: run.stamp, before };
  writeDeployment(changes, { ...plan.after, written, sshUser: run.sshUser, latest });
}

/** Most tasks need no CA key, so those keys can stay offline. */
async function prepareAuthorities(changes: Changes, plan: Plan, valid: boolean): Promise<Authorities | undefined> {
  if (valid && plan.after.caChange !== plan.before?.caChange) await enterStage(changes, plan.after);
  return plan.certified.length === 0 ? undefined : await loadAuthorities(changes);
}

async function fillNodes(
  changes: Changes,
  { before, after, certified, overruled }: Plan,
  authorities: Authorities | undefined,
  written: Record<string, string>,
): Promise<void> {
  for (const node of after.nodes) {
    if (before?.caChange !== undefined)
      for (const file of ROOTS) changes.create(`${node.name}/${file}`, rootsOf(changes, before, file));
    if (authorities !== undefined && certified.includes(node)) await certifyNode(changes, authorities, node);
    const earlier = before?.nodes.find(({ name }) => name === node.name);
    const old = before && earlier ? nodeSettings(before, earlier) : {};
    const [model] = before?.nodes ?? [];
    const inherited = model && !earlier ? commonSettingsOf(changes, model) : {};
    updateSettings(changes, node, { before: old, after: { ...nodeSettings(after, node), ...inherited }, overruled });
    for (const [name, text] of Object.entries(nodeFiles())) updateFile(changes, written, `${node.name}/${name}`, text);
    writeBackupInterval(changes, `${node.name}/${BACKUP_INTERVAL_FILE}`, after.backup?.everyMs);
  }
}

/** The installer deletes no file, so the end of a schedule is written as 0. */
function writeBackupInterval(changes: Changes, file: string, everyMs: number | undefined): void {
  const [stored, text] = [changes.read(file), `${everyMs ?? 0}\n`];
  if (stored !== text && (everyMs !== undefined || stored !== undefined)) changes.write(file, text);
}

function fillClients(changes: Changes, { before, after, clients }: Plan, written: Record<string, string>): void {
  for (const client of after.clients) {
    const { name } = client;
    const token = clients.tokens.get(name)?.token;
    if (token !== undefined) changes.write(`${name}/token`, `${token}\n`, SECRET);
    else if (clients.given.includes(name) && !changes.existed(`${name}/token`))
      changes.warnings.push(
        `${name} got no new token, and its old bearer token still works: to replace it, run deploy rotate-token ${name} --leaked`,
      );
    // The folder may have been moved to its client.
    if (token === undefined && !changes.existed(name)) continue;
    changes.create(`${name}/ca.pem`, rootsOf(changes, after, 'ca.pem'));
    updateLines(changes, `${name}/env`, before && clientEnvironment(before), clientEnvironment(after));
    for (const [file, text] of Object.entries(clientFiles(after, client)))
      updateFile(changes, written, `${name}/${file}`, text);
  }
}

function rootsOf(changes: Changes, { nodes }: Plan['after'], file: string): string {
  return [...new Set(nodes.map(({ name }) => changes.read(`${name}/${file}`)))].join('');
}

/** Deletes only what a task wrote. A node that runs from its folder still has its data there. */
function removeFolders(changes: Changes, { before, nodes, clients }: Plan): void {
  if (before === undefined) return;
  for (const { name } of nodes.removed)
    for (const file of [...OF_NODE, ...Object.keys(nodeFiles())]) changes.remove(`${name}/${file}`);
  for (const client of clients.revoked)
    for (const file of [...OF_CLIENT, ...Object.keys(clientFiles(before, client))])
      changes.remove(`${client.name}/${file}`);
}

function folderProblems(changes: Changes, { before, nodes, clients, task }: Plan): string[] {
  const taken = [...nodes.added, ...clients.added]
    .filter(({ name }) => isFolderName(name))
    .filter(({ name }) => changes.existed(name) || before?.clients.some((client) => client.name === name) === true)
    .map(({ name }) => `${changes.path(name)} is already in use: choose another name, or give a new --dir`);
  const missing = nodes.all
    .filter((node) => !nodes.added.includes(node))
    .flatMap(({ name }) => [name, `${name}/access.yaml`, `${name}/ca.pem`].find((file) => !changes.existed(file)) ?? [])
    .map((file) => `${changes.path(file)} is missing: copy it back, or run deploy remove-node for a removed member`);
  // An urgent task, such as a revocation or a rebuild, must not wait for an edit.
  const differing = task?.type === 'apply' && missing.length === 0 ? disagreements(changes, nodes.all) : [];
  return [...taken, ...missing, ...differing];
}
