/** Fills the folders of the nodes and the clients. */
import { errorMessage } from '../../base/error-message.js';
import { newBearerToken } from '../../node/access/new-token.js';
import type { Input } from '../arguments/input.js';
import { type Changes, SECRET } from '../cert/changes.js';
import { certifyNode, loadAuthorities } from '../cert/folder.js';
import { isFolderName } from '../cert/names.js';
import { type Principal, writeAccess } from './access.js';
import { ADMIN, type Client, RECORD } from './deployment.js';
import type { Plan } from './plan.js';
import { clientEnvironment, nodeConfig, systemdFiles } from './templates.js';

/** Records the plan's files in `changes`. Throws a usage error with the problems of the flags and of the directory. */
export async function fillFolders(input: Input, changes: Changes, plan: Plan): Promise<void> {
  const { before, after, certified, newClients } = plan;
  // The access file would repeat each problem of a flag.
  const principals = input.problems.length > 0 ? [] : newClients.map((client) => createToken(changes, client));
  for (const problem of [...folderProblems(changes, plan), ...writeAccess(changes, plan, principals)])
    input.addProblem(problem);
  // A new client needs no CA key, so those keys can stay offline.
  const authorities =
    certified.length === 0
      ? undefined
      : await loadAuthorities(changes).catch((error: unknown): undefined => {
          input.addProblem(errorMessage(error));
        });
  input.finish();

  for (const [at, node] of after.nodes.entries()) {
    if (authorities !== undefined && certified.includes(node)) await certifyNode(changes, authorities, node);
    const earlier = before?.nodes[at];
    update(changes, `${node.name}/node.yaml`, earlier && nodeConfig(before, earlier), nodeConfig(after, node));
    for (const [name, text] of Object.entries(systemdFiles())) changes.create(`${node.name}/${name}`, text);
  }
  const roots = [...new Set(after.nodes.map(({ name }) => changes.read(`${name}/ca.pem`)))].join('');
  for (const client of after.clients) {
    // The folder may have been moved to its client.
    if (!newClients.includes(client) && !changes.existed(client.name)) continue;
    changes.create(`${client.name}/ca.pem`, roots);
    update(changes, `${client.name}/env`, before && clientEnvironment(before), clientEnvironment(after));
  }
  changes.write(RECORD, `${JSON.stringify(after, undefined, 2)}\n`);
}

function folderProblems(changes: Changes, { before, newNodes, newClients }: Plan): string[] {
  const taken = [...newNodes, ...newClients]
    .filter(({ name }) => isFolderName(name))
    .filter(({ name }) => changes.existed(name) || before?.clients.some((client) => client.name === name) === true)
    .map(({ name }) => `${changes.path(name)} is already in use: choose another name, or give a new --dir`);
  const missing = (before?.nodes ?? [])
    .flatMap(({ name }) => [name, `${name}/access.yaml`, `${name}/ca.pem`].find((file) => !changes.existed(file)) ?? [])
    .map((file) => `${changes.path(file)} is missing: copy it back, or delete a removed member from ${RECORD}`);
  return [...taken, ...missing];
}

function createToken(changes: Changes, { name, prefixes }: Client): Principal {
  const { token, hash } = newBearerToken();
  changes.write(`${name}/token`, `${token}\n`, SECRET);
  return { name, ...(name === ADMIN ? { operator: true } : { holder: prefixes }), tokenHashes: [hash] };
}

/** Creates a file, or replaces the lines that differ between two versions of its template. An edited line stays. */
function update(changes: Changes, file: string, before: string | undefined, after: string): void {
  changes.create(file, after);
  const lines = changes.read(file)?.split('\n') ?? [];
  for (const [at, line] of after.split('\n').entries()) {
    const old = before?.split('\n')[at];
    if (old === undefined || old === line || lines.includes(line)) continue;
    if (lines.includes(old)) {
      lines[lines.indexOf(old)] = line;
      changes.write(file, lines.join('\n'));
    } else changes.warnings.push(`${changes.path(file)} has an edit, which was kept; the new line would be: ${line}`);
  }
}
