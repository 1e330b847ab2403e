/** The tasks of `fencepost init`, one after another in one directory. The command connects to no host. */
import { Transcript, words } from '../harness/transcript.js';
import { Workspace } from '../harness/workspace.js';

const nodesIn = (network: string): string => [1, 2, 3].map((at) => `--node n${at}=${network}.${at}`).join(' ');

const TASKS = [
  `${nodesIn('127.0.1')} --client billing=billing/ --operator ann`,
  '--started',
  '--rotate billing --drop-old billing',
  '--revoke ann',
  '--rotate-ca',
  '--switch-ca',
  '--upgrade',
  '--backup 127.0.1.7 --backup-every-ms 3600000 --backup-keep 3',
  '--replace n3',
  `--move ${nodesIn('127.0.2')}`,
  `--readdress ${nodesIn('127.0.3')}`,
  '--remove n3',
  '--recover n1 --grant-freeze 1m',
  '--bootstrap --grant-freeze 1m --floor 5',
];

export function observeTasks(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const transcript = new Transcript(workspace);
    for (const task of TASKS) await transcript.step(`init ${task}`, words(`init --dir shop ${task}`));
    return transcript.facts;
  });
}
