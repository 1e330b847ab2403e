/** Tells the operator what `init` did, and what remains to do. */
import { join } from 'node:path';
import { ownVersion } from '../../node/version.js';
import { VALID_DAYS } from '../cert/authority.js';
import { CA_DIRECTORY } from '../cert/names.js';
import { addressOf, ADMIN, isLocal, type Node } from './deployment.js';
import type { Plan } from './plan.js';

type Path = (name: string) => string;

/** `dir` is the directory as the operator typed it. */
export function remainingSteps(dir: string, plan: Plan): string {
  const { before, after, certified, newNodes, newClients } = plan;
  const path: Path = (name) => shellWord(join(dir, name).replace(/^-/, './-'));
  const moved = after.nodes.filter(({ hosts }, at) => hosts[0] !== (before?.nodes[at]?.hosts ?? hosts)[0]);
  const started = [...newNodes, ...moved];
  const updated = (newClients.length > 0 ? after.nodes : certified).filter((node) => !started.includes(node));
  const clients = newClients.filter(({ name }) => name !== ADMIN);
  const joining = newNodes.filter(({ joins }) => joins);
  const steps = [
    ...nodeSteps(after.nodes, started, updated, path),
    ...step('Act as the operator:', [
      `. ${path(`${ADMIN}/env`)}`,
      ...joining.flatMap((node) => [
        `fencepost member add ${node.name} ${addressOf(node, 'peer')}`,
        `fencepost member promote ${node.name}`,
      ]),
      ...moved.map(
        (node) =>
          `fencepost member replace ${node.name} ${addressOf(node, 'peer')}  # or set-address, if its data moved too`,
      ),
      'fencepost status',
    ]),
    ...(before !== undefined && started.length > 0
      ? ['Give every client its new file env, which lists the nodes.']
      : []),
    ...step(
      'Give each client its own folder. Its shell loads the settings, and then starts the program:',
      clients.map(({ name }) => `. ${path(`${name}/env`)}`),
    ),
    ...step(
      `Open the dashboard. Its certificate is from ${path(`${ADMIN}/ca.pem`)}. Sign in with the text of ${path(`${ADMIN}/token`)}:`,
      after.nodes.slice(0, 1).map((node) => `https://${addressOf(node, 'api')}/`),
    ),
  ];
  return [
    ...sentence('Created the folders of', [...newNodes, ...newClients]),
    ...sentence(
      'Renewed the certificates of',
      certified.filter((node) => !newNodes.includes(node)),
    ),
    ...steps.map((text, at) => `${at + 1}. ${text}`),
    `Keep ${path('.')} private and back it up. ${path(CA_DIRECTORY)} has the CA keys, and belongs on no node.
Certificates are valid for ${VALID_DAYS} days. To renew them, run: fencepost init --dir ${path('.')}`,
  ].join('\n\n');
}

function nodeSteps(all: readonly Node[], started: readonly Node[], updated: readonly Node[], path: Path): string[] {
  // The unit runs one node for each host.
  if (all.some((node) => isLocal(node) || node.portOffset > 0))
    return [
      ...step(
        'Start each node on its host:',
        started.map(({ name }) => `fencepost start --config ${path(`${name}/node.yaml`)}`),
      ),
      ...step(
        'If a node runs from a copy of its folder, update that copy. No restart is needed:',
        updated.map(({ name }) => path(name)),
      ),
    ];
  const install = ({ name, hosts: [host] }: Node, archive: string): string[] => [
    `scp -r ${path(name)}${archive} ${shellWord(`root@${host.includes(':') ? `[${host}]` : host}:`)}`,
    `ssh root@${host} sh ${name}/install.sh${archive}`,
  ];
  const archive = ` fencepost-${ownVersion()}-linux-${process.arch}.tar.gz`;
  return [
    ...step(
      'Open port 7201 between the hosts, and 7101 and 7401 to clients. Install and start each node:',
      started.flatMap((node) => install(node, archive)),
    ),
    ...step(
      'Give the running nodes their new files. No restart is needed:',
      updated.flatMap((node) => install(node, '')),
    ),
  ];
}

function step(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [[title, ...lines].join('\n     ')];
}

function sentence(start: string, named: readonly { readonly name: string }[]): string[] {
  return named.length === 0 ? [] : [`${start} ${named.map(({ name }) => name).join(', ')}.`];
}

function shellWord(text: string): string {
  return /^[\w@:./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
