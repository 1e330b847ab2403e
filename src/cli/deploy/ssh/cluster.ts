/** Calls the cluster as an operator. A host has the program, so the operator's machine needs nothing but ssh. */
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { shellWord } from '../../../base/shell-word.js';
import { FOLDER_VARIABLE } from '../../../client/client-folder.js';
import type { Changes } from '../../cert/changes.js';
import { EXIT, type Io } from '../../io.js';
import { addressOf, type Deployment, sshHostOf } from '../deployment.js';
import { CONFIG, PROGRAM } from '../steps/on-host.js';
import type { Command } from '../steps/step.js';
import { operatorOf } from '../steps/steps.js';
import { askHost } from './facts.js';
import { NO_CONNECTION } from './program.js';
import type { Remote } from './remote.js';
import type { Survey } from './survey.js';
import { fetch } from './transfer.js';

/** Receives what a command prints. */
export type Output = Pick<Io, 'out' | 'err'>;

/** Runs a `fencepost` command, and returns its exit code. A command that `saves` a file leaves it on this machine. */
export type ClusterCall = (command: Command, output: Output, saves?: string) => Promise<number>;

interface Surroundings {
  readonly io: Io;
  readonly changes: Changes;
  readonly remote: Remote;
  readonly deployment: Deployment;
}

/** Returns the problem if there is no operator's bearer token. The folder may have gone to its owner, who then names it. */
export function operatorProblem({ io, changes, deployment }: Omit<Surroundings, 'remote'>): string | undefined {
  const file = `${operatorOf(changes, deployment)}/token`;
  if (changes.read(file) !== undefined || io.environment[FOLDER_VARIABLE] !== undefined) return undefined;
  return `${changes.path(file)} is missing: put it back, or set ${FOLDER_VARIABLE} to an operator's folder`;
}

/** Calls the cluster from the first node's host that has the program. Hosts that `survey` could not ask are left out. */
export function callFromHost(surroundings: Surroundings, survey: Survey): ClusterCall {
  const { io, remote, deployment } = surroundings;
  return async (command, output, saves) => {
    const host = await findHost(surroundings, survey);
    if (host === undefined) {
      output.err('no host with an installed node responds');
      return EXIT.failed;
    }
    const endpoints = deployment.nodes.map((node) => addressOf(node, 'client', node.hosts[0])).join();
    const settings = `FENCEPOST_CA_FILE=${CONFIG}/ca.pem FENCEPOST_ENDPOINTS=${shellWord(endpoints)}`;
    // The bearer token is on no command line and in no file.
    const script = `read -r FENCEPOST_BEARER_TOKEN && export FENCEPOST_BEARER_TOKEN && ${settings} ${PROGRAM} ${command.map(shellWord).join(' ')}`;
    const input = `${bearerToken(surroundings)}\n`;
    const { code } = await remote.run(host, script, { input, onOutput: output.out, onError: output.err });
    if (code === NO_CONNECTION) output.err(`the connection to ${host} was lost`);
    if (code !== EXIT.ok || saves === undefined) return code;
    const fetched = await fetch(remote, host, saves, resolve(io.folder, saves));
    await remote.run(host, `rm -f ${shellWord(`./${saves}`)}`);
    if (fetched.code !== 0) output.err(`${saves} cannot be fetched from ${host}: ${fetched.errors}`);
    else output.err(`${saves} was moved from ${host} to the working directory.`);
    return fetched.code;
  };
}

async function findHost({ remote, deployment }: Surroundings, survey: Survey): Promise<string | undefined> {
  for (const host of deployment.nodes.map(sshHostOf)) {
    if (survey.get(host)?.type === 'unknown') continue;
    const facts = await askHost(remote, host);
    // Only a host of this cluster may get the bearer token.
    if (facts.type === 'known' && facts.node?.cluster === deployment.cluster && facts.hasUnit) return host;
  }
  return undefined;
}

/** Reads the stored token, because no node knows a pending one. */
function bearerToken({ io, changes, deployment }: Surroundings): string {
  const file = `${operatorOf(changes, deployment)}/token`;
  const named = resolve(io.folder, join(io.environment[FOLDER_VARIABLE] ?? '', 'token'));
  return readFileSync(changes.existed(file) ? changes.path(file) : named, 'utf8').trim();
}
