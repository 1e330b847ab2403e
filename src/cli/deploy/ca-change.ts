/**
 * Changes both CAs in three stages: all trust the new roots, the nodes use them, and all drop the old ones. Clients may
 * take weeks for a stage, so the folders always hold the current stage, and other tasks can run in between. No stage
 * needs the old keys, which may be lost.
 */
import { createAuthority } from '../cert/authority.js';
import type { Changes } from '../cert/changes.js';
import { CA_NAMES, certificatesIn, certifyClient, isOurs, loadAuthorities, writePair } from '../cert/folder.js';
import { CA_DIRECTORY } from '../cert/names.js';
import type { Deployment } from './deployment.js';
import type { Problems } from './request.js';
import type { Task } from './task.js';

type Stage = Deployment['caChange'];

const STEMS = ['ca', 'peer-ca'] as const;

/** Returns the stage after `task`. The latest stage may be repeated, which prints its steps again. */
export function nextStage(problems: Problems, stage: Stage, task: Task | undefined): Stage {
  const type = task?.type;
  if (type !== 'rotate-ca' && type !== 'switch-ca' && type !== 'drop-old-ca') return stage;
  if (type !== stage && type !== stageAfter(stage))
    problems.addProblem(
      `${type} is out of order: the next stage of a change of the CAs is deploy ${stageAfter(stage)}`,
    );
  return type === 'drop-old-ca' ? undefined : type;
}

export function stageAfter(stage: Stage): 'rotate-ca' | 'switch-ca' | 'drop-old-ca' {
  if (stage === undefined) return 'rotate-ca';
  return stage === 'rotate-ca' ? 'switch-ca' : 'drop-old-ca';
}

/** Takes the folders to the stage of `after`. The caller then certifies the nodes. Rejects if a new key is missing. */
export async function enterStage(changes: Changes, after: Deployment): Promise<void> {
  if (after.caChange === 'rotate-ca') await trustNew(changes);
  else if (after.caChange === 'switch-ca') await useNew(changes, after);
  else await dropOld(changes);
}

async function trustNew(changes: Changes): Promise<void> {
  for (const stem of STEMS) {
    const authority = await createAuthority(CA_NAMES[stem]);
    writePair(changes, `${CA_DIRECTORY}/new-${stem}`, authority);
    for (const file of bundles(changes, stem))
      changes.write(file, `${changes.read(file)?.trimEnd() ?? ''}\n${authority.cert}`);
  }
}

async function useNew(changes: Changes, { nodes }: Deployment): Promise<void> {
  const take = (name: string): string => {
    const file = `${CA_DIRECTORY}/new-${name}.pem`;
    const text = changes.read(file);
    if (text === undefined) throw new Error(`${changes.path(file)} is missing: put back what deploy rotate-ca created`);
    changes.remove(file);
    return text;
  };
  for (const stem of STEMS)
    writePair(changes, `${CA_DIRECTORY}/${stem}`, { cert: take(stem), key: take(`${stem}-key`) });
  // `fencepost cert` may have added client certificates to the directory.
  const clients = changes.foldersWith('client.pem');
  const ofNodes = nodes.flatMap(({ name }) => [`${name}/server.pem`, `${name}/peer.pem`]);
  for (const file of [...ofNodes, ...clients.map((name) => `${name}/client.pem`)])
    if (certificatesIn(changes.read(file)).every(isOurs)) changes.remove(file);
  const authorities = await loadAuthorities(changes);
  for (const name of clients) {
    await certifyClient(changes, authorities, name);
    changes.warnings.push(`${name} has a client certificate: give it its folder again before you drop the old CAs`);
  }
}

/** The roots of other CAs stay, because an operator has put them there on purpose. */
async function dropOld(changes: Changes): Promise<void> {
  const { ca, peerCa } = await loadAuthorities(changes);
  for (const stem of STEMS)
    for (const file of bundles(changes, stem)) {
      const others = certificatesIn(changes.read(file)).filter((root) => !isOurs(root));
      changes.write(file, others.join('') + (stem === 'ca' ? ca : peerCa).cert);
    }
}

/** Returns the files that trust a CA of this directory. */
function bundles(changes: Changes, stem: string): string[] {
  return changes
    .foldersWith(`${stem}.pem`)
    .filter((folder) => folder !== CA_DIRECTORY)
    .map((folder) => `${folder}/${stem}.pem`)
    .filter((file) => certificatesIn(changes.read(file)).some(isOurs));
}
