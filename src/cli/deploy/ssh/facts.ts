/** Asks a host what it runs. Changes nothing there. */
import { RUNS_FILE, runsIn } from '../../../server/config/init-runs.js';
import { certificatesIn } from '../../cert/folder.js';
import { CONFIG, DATA, PROGRAM } from '../steps/on-host.js';
import { parseYaml } from '../updates.js';
import type { Remote } from './remote.js';

export interface Facts {
  readonly type: 'known';
  /** As `process.arch` names it. */
  readonly architecture: string;
  readonly hasSystemd: boolean;
  /** The node whose folder is installed. */
  readonly node: { readonly name: string; readonly cluster: string } | undefined;
  /** The version of the installed program. */
  readonly version: string | undefined;
  readonly hasUnit: boolean;
  readonly isRunning: boolean;
  /** Whether the data directory holds a member's data. */
  readonly hasJoined: boolean;
  /** The ids of the runs behind the installed folder, oldest first. */
  readonly runs: readonly string[];
  /** The fingerprints of the CAs that the node trusts among its peers. */
  readonly roots: readonly string[];
}

export interface Unknown {
  readonly type: 'unknown';
  /** Whether the path to the host shows that it is down. After any other failure, the host's node may well be running. */
  readonly isDown: boolean;
  /** What ssh or sudo printed. */
  readonly errors: string;
}

/** The command that prints each fact. */
const QUESTIONS = {
  machine: 'uname -m',
  systemctl: 'command -v systemctl',
  settings: `cat ${CONFIG}/node.yaml`,
  program: `readlink ${PROGRAM}`,
  unit: 'ls /etc/systemd/system/fencepost.service',
  running: 'systemctl is-active --quiet fencepost && echo yes',
  mark: `ls ${DATA}/MARK`,
  runs: `cat ${CONFIG}/${RUNS_FILE}`,
  roots: `cat ${CONFIG}/peer-ca.pem`,
};

const SCRIPT = Object.entries(QUESTIONS)
  .map(([name, command]) => `echo ${name} $({ ${command}; } 2>/dev/null | base64)`)
  .join('; ');

const ARCHITECTURES: Readonly<Record<string, string>> = { x86_64: 'x64', aarch64: 'arm64' };

export async function askHost(remote: Remote, host: string): Promise<Facts | Unknown> {
  const answers = new Map<string, string>();
  const onOutput = (line: string): void => {
    const [name = '', ...encoded] = line.split(' ');
    answers.set(name, Buffer.from(encoded.join(''), 'base64').toString().trim());
  };
  const outcome = await remote.run(host, SCRIPT, { onOutput });
  if (outcome.code !== 0)
    return { type: 'unknown', isDown: await remote.isDown(host, outcome), errors: outcome.errors };

  const answer = (name: keyof typeof QUESTIONS): string => answers.get(name) ?? '';
  const settings = parseYaml(answer('settings'));
  const setting = (key: string): string => String(settings.get(key));
  return {
    type: 'known',
    architecture: ARCHITECTURES[answer('machine')] ?? answer('machine'),
    hasSystemd: answer('systemctl') !== '',
    node: settings.has('nodeId') ? { name: setting('nodeId'), cluster: setting('cluster') } : undefined,
    version: /\/fencepost-([^/]+)-linux-/.exec(answer('program'))?.[1],
    hasUnit: answer('unit') !== '',
    isRunning: answer('running') !== '',
    hasJoined: answer('mark') !== '',
    runs: runsIn(answer('runs')),
    roots: rootsIn(answer('roots')),
  };
}

export function rootsIn(pem: string | undefined): string[] {
  return certificatesIn(pem).map(({ fingerprint256 }) => fingerprint256);
}

/** Whether the host has this node of this cluster. */
export function hasNode({ node }: Facts, cluster: string, name: string): boolean {
  return node?.cluster === cluster && node.name === name;
}

/** Returns the end of a sentence that begins with the host. */
export function describeHost(facts: Facts | Unknown): string {
  if (facts.type === 'unknown')
    return `cannot be asked${facts.isDown ? ', and seems to be down' : ''}: ${facts.errors}`;
  const { node, version, isRunning } = facts;
  if (node === undefined) return isRunning ? 'runs a node that this command did not install' : 'has no node';
  const named = `${node.name} of the cluster ${node.cluster}${version === undefined ? '' : `, version ${version}`}`;
  return isRunning ? `runs ${named}` : `has the stopped node ${named}`;
}
