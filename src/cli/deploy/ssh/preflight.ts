/** Finds what would keep an installed node from working, before anything is installed. It changes nothing on a host. */
import { parseAddress } from '../../../base/address.js';
import { DISK_FLOOR_BYTES, MAX_BOOTSTRAP_CLOCK_SPREAD_MS } from '../../../base/limits.js';
import { shellWord } from '../../../base/shell-word.js';
import { type Node, portOf, sshHostOf } from '../deployment.js';
import { DATA } from '../steps/on-host.js';
import { storedSetting } from '../updates.js';
import type { Remote } from './remote.js';
import type { Findings } from './survey.js';

const MIB = 1024 * 1024;
/** The archive, and the program that is unpacked from it. */
const PROGRAM_BYTES = 300 * MIB;
/** A firewall that drops a connection shows only by this silence. */
const CONNECT_S = 4;

/** A connection that a host tries. */
interface Probe {
  readonly host: string;
  readonly port: number;
  /** Set if the host should reach this node there. Otherwise the port is the host's own, and should be free. */
  readonly node?: Node;
}

/** Returns all problems of all hosts. */
export async function preflightProblems(findings: Findings, remote: Remote): Promise<string[]> {
  const { plan, survey, actions } = findings;
  const factsOf = (node: Node) => survey.get(sshHostOf(node));
  const asked = plan.after.nodes.filter((node) => factsOf(node)?.type === 'known');
  const installed = asked.filter(({ name }) =>
    actions.some((action) => action.type === 'install' && action.program === true && action.target.name === name),
  );
  // An upgrade changes no address, and must stay possible on a cluster that has a problem.
  const placed = plan.task?.type === 'upgrade' ? [] : installed;
  const check = (node: Node): Promise<string[]> => {
    const facts = factsOf(node);
    const peers = placed.includes(node) ? asked : placed;
    const probes: Probe[] = peers.flatMap((peer) =>
      (['peer', 'client'] as const).map((port) => ({ host: peer.hosts[0], port: portOf(peer, port), node: peer })),
    );
    const isVacant = placed.includes(node) && facts?.type === 'known' && !facts.isRunning;
    const needs = { program: installed.includes(node), node: placed.includes(node) };
    return checkHost(remote, node, [...probes, ...(isVacant ? ownPorts(findings, node) : [])], needs);
  };
  return installed.length === 0 ? [] : [...new Set((await Promise.all(asked.map(check))).flat())];
}

/** The ports come from the node's settings, which the operator may have edited. */
function ownPorts({ changes }: Findings, node: Node): Probe[] {
  return ['clientAddress', 'peerAddress', 'apiAddress', 'httpAddress'].flatMap((setting) => {
    const address = parseAddress(String(storedSetting(changes, node, setting)));
    if (address === undefined) return [];
    const hosts = /^[0.:]+$/.test(address.host) ? ['127.0.0.1', node.hosts[0]] : [address.host];
    return hosts.map((host) => ({ host, port: address.port }));
  });
}

async function checkHost(
  remote: Remote,
  node: Node,
  probes: readonly Probe[],
  needs: { readonly program: boolean; readonly node: boolean },
): Promise<string[]> {
  const host = sshHostOf(node);
  const free = (path: string): string => `echo free ${path} $(df -Pk ${path} 2>/dev/null | tail -n 1)`;
  const tries = probes.map(({ host: to, port }, at) => {
    const connect = `LC_ALL=C timeout ${CONNECT_S} bash -c ${shellWord(`: </dev/tcp/${to}/${port}`)} 2>&1`;
    return `echo probe ${at} $(${connect} && echo open) &`;
  });
  const script = [
    'echo clock $(date +%s);',
    ...['/opt', '/var/lib', DATA].map((path) => `${free(path)};`),
    ...tries,
    'wait',
  ];
  const lines: { readonly words: string[]; readonly atUnixMs: number }[] = [];
  const onOutput = (line: string): void => {
    lines.push({ words: line.split(' '), atUnixMs: Date.now() });
  };
  const { code, errors } = await remote.run(host, script.join(' '), { onOutput });
  if (code !== 0) return [`${host} cannot be checked: ${errors}`];
  const freeBytes = (path: string): number | undefined => {
    const kibibytes = lines.find(({ words }) => words[0] === 'free' && words[1] === path)?.words[5];
    return kibibytes === undefined ? undefined : Number(kibibytes) * 1024;
  };
  const clock = lines.find(({ words }) => words[0] === 'clock');
  const aheadMs = clock === undefined ? 0 : Number(clock.words[1]) * 1_000 - clock.atUnixMs;
  const outcomes = lines.flatMap(({ words: [kind, at, ...text] }) => {
    const probe = kind === 'probe' ? probes[Number(at)] : undefined;
    return probe === undefined ? [] : [probeProblem(node, probe, text.join(' '))];
  });
  return [
    needs.program ? spaceProblem(host, '/opt', freeBytes('/opt'), PROGRAM_BYTES) : undefined,
    needs.node ? spaceProblem(host, DATA, freeBytes(DATA) ?? freeBytes('/var/lib'), DISK_FLOOR_BYTES) : undefined,
    needs.node ? clockProblem(host, aheadMs) : undefined,
    ...outcomes.toSorted(),
  ].filter((problem) => problem !== undefined);
}

/** `outcome` is `open`, the error of bash, or empty after a timeout. A port without a listener refuses, which shows a path. */
function probeProblem(from: Node, { host, port, node }: Probe, outcome: string): string | undefined {
  const where = sshHostOf(from);
  if (node === undefined)
    return outcome === 'open'
      ? `port ${port} is already in use on ${where}: stop the program that listens there`
      : undefined;
  if (/not known|name resolution|No address associated/.test(outcome))
    return `${where} cannot resolve ${host}, the peer address of ${node.name}. If that is only an alias of ssh, give it in --ssh-host, and the real address for the node`;
  // A host need not reach itself at its public address.
  const isBlocked = node !== from && (outcome === '' || /No route to host|unreachable|not permitted/.test(outcome));
  return isBlocked
    ? `${where} cannot reach port ${port} of ${node.name} at ${host}: open that port between the hosts`
    : undefined;
}

function spaceProblem(host: string, path: string, free: number | undefined, needed: number): string | undefined {
  if (free === undefined || free >= needed) return undefined;
  return `${host} has ${Math.floor(free / MIB)} MiB free for ${path}, but needs ${needed / MIB} MiB: free some space`;
}

function clockProblem(host: string, aheadMs: number): string | undefined {
  if (Math.abs(aheadMs) <= MAX_BOOTSTRAP_CLOCK_SPREAD_MS) return undefined;
  const seconds = Math.round(Math.abs(aheadMs) / 1_000);
  return `the clock of ${host} is ${seconds} s ${aheadMs > 0 ? 'ahead of' : 'behind'} this machine's: set the wrong one`;
}
