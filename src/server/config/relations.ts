/** The rules that involve several settings. */
import { isLoopback, parseAddress } from '../../base/address.js';
import { repeatedPrefixes } from '../../base/shared-limits.js';
import { NO_HTTP, type NodeConfig } from './types.js';

/** The settings that are individually valid. */
export type Valid = { -readonly [K in keyof NodeConfig]?: NodeConfig[K] };

/** Receives a problem and the settings that cause it. */
type Report = (settings: readonly (keyof NodeConfig)[], problem: string) => void;

/** Checks the constraints between settings. Each rule applies only if its settings are individually valid. */
export function checkRelations(valid: Valid, report: Report): void {
  const { tickMs, heartbeatMs, electionMinMs, electionMaxMs, defaultTtlMs } = valid;
  if (tickMs !== undefined)
    for (const name of ['heartbeatMs', 'electionMinMs', 'electionMaxMs'] as const) {
      const value = valid[name];
      if (value !== undefined && value % tickMs !== 0)
        report([name, 'tickMs'], `${name} (${value}) must be a multiple of tickMs (${tickMs})`);
    }
  if (heartbeatMs !== undefined && electionMinMs !== undefined && electionMinMs < 3 * heartbeatMs)
    report(
      ['electionMinMs', 'heartbeatMs'],
      `electionMinMs (${electionMinMs}) must be at least three times heartbeatMs (${heartbeatMs}), or a lost heartbeat starts an election`,
    );
  if (electionMinMs !== undefined && electionMaxMs !== undefined && electionMaxMs < 1.5 * electionMinMs)
    report(
      ['electionMaxMs', 'electionMinMs'],
      `electionMaxMs (${electionMaxMs}) must be at least 1.5 times electionMinMs (${electionMinMs}), or split votes will repeat`,
    );
  if (defaultTtlMs !== undefined && electionMaxMs !== undefined && defaultTtlMs < 3 * electionMaxMs)
    report(
      ['defaultTtlMs', 'electionMaxMs'],
      `defaultTtlMs (${defaultTtlMs}) must be at least three times electionMaxMs (${electionMaxMs}), or leases are lost during a leader change`,
    );
  checkMembers(valid, report);
  checkListeners(valid, report);
  checkReachablePorts(valid, report);
  checkTls(valid, report);
  for (const prefix of repeatedPrefixes(valid.prefixQuotas ?? []))
    report(['prefixQuotas'], `prefixQuotas names ${prefix} twice`);
}

function checkMembers({ members, nodeId }: Valid, report: Report): void {
  if (members === undefined) return;
  const twice = (values: readonly string[]) => values.find((value, at) => values.indexOf(value) !== at);
  const sameName = twice(members.map((member) => member.nodeId));
  if (sameName !== undefined) report(['members'], `members names ${sameName} twice`);
  const sameAddress = twice(members.map((member) => member.peerAddress));
  if (sameAddress !== undefined) report(['members'], `members gives the address ${sameAddress} twice`);
  if (nodeId !== undefined && !members.some((member) => member.nodeId === nodeId))
    report(
      ['members', 'nodeId'],
      `members must contain this node, ${nodeId}; it names ${members.map((member) => member.nodeId).join(', ')}`,
    );
}

function checkListeners(valid: Valid, report: Report): void {
  const names = ['clientAddress', 'peerAddress', 'httpAddress', 'apiAddress'] as const;
  for (const [at, name] of names.entries()) {
    const address = valid[name];
    if (address === undefined || address === NO_HTTP) continue;
    for (const other of names.slice(at + 1))
      if (valid[other] === address)
        report([name, other], `${name} and ${other} are both ${address}: give each its own port`);
  }
}

/** TLS alone keeps nobody out, and with client certificates alone, every client is an operator. */
function checkReachablePorts(valid: Valid, report: Report): void {
  if (valid.insecure !== false) return;
  const forClients = ['clientCertFile', 'accessFile'] as const;
  const ports = [
    ['clientAddress', forClients],
    ['peerAddress', ['peerCertFile']],
    ['apiAddress', forClients],
  ] as const;
  for (const [name, needed] of ports) {
    const text = valid[name] ?? '';
    const address = parseAddress(text);
    const missing = needed.filter((setting) => valid[setting] === '');
    if (address === undefined || isLoopback(address) || missing.length === 0) continue;
    const protections = missing.map((setting) => (setting === 'accessFile' ? 'access rules' : 'TLS'));
    report(
      [name],
      `${name} (${text}) can be reached from other machines without ${protections.join(' or ')}: set ${missing.join(' and ')}, listen on 127.0.0.1, or set insecure to true if everyone who can connect may end any lease and remove members`,
    );
  }
}

/** Checks which files must be set together. `src/server/credentials/tls/material.ts` validates their contents. */
function checkTls(valid: Valid, report: Report): void {
  const given = (name: keyof NodeConfig): boolean => valid[name] !== '';
  const demand = (by: readonly (keyof NodeConfig)[], needed: readonly (keyof NodeConfig)[]): void => {
    const first = by.find(given);
    const missing = needed.filter((name) => !given(name));
    if (first !== undefined && missing.length > 0) report([first], `${first} needs ${missing.join(' and ')}, too`);
  };
  const client = ['clientCertFile', 'clientKeyFile'] as const;
  const peer = ['peerCertFile', 'peerKeyFile', 'peerCaFile'] as const;
  demand([...client, 'clientCaFile'], client);
  demand(peer, peer);
  if (given('clientCaFile') && !peer.some(given))
    report(
      ['clientCaFile'],
      `clientCaFile needs ${peer.join(', ')}: without them any process that reaches the peer port can act as any client`,
    );
  const peerAddress = parseAddress(valid.peerAddress ?? '');
  if (given('accessFile') && !peer.some(given) && peerAddress !== undefined && !isLoopback(peerAddress))
    report(
      ['accessFile'],
      `accessFile needs ${peer.join(', ')} unless peerAddress is a loopback address: without them any machine that reaches the peer port can act as an operator`,
    );
}
