/** Reads the proxies' settings and the promised outcomes from the manual. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { LIFELINE_REPORT_MS } from '../../../../src/base/lifeline.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { ROOT } from '../../../support/processes/package.js';
import { blocksIn } from '../../../support/snippets.js';
import { PROXY_FAULT_AT_MS, SHUTDOWN_LIMIT_MS, type TeamPlan, type Turn } from './plan.js';

export type Ports = Pick<ProcessNode, 'clientAddress' | 'apiAddress'>;
export type Outcome = 'stays' | 'ends early' | 'waits for the TTL';

/** The first words of each row in the table of docs/guides/takeover.md. */
export type Row =
  | 'The holder is killed'
  | 'The holder is paused'
  | 'A proxy reloads or restarts'
  | 'A proxy closes the lifeline'
  | 'The holder dies, but';

const MEANINGS = new Map<string, Outcome[]>([
  ['ends after the grace', ['ends early']],
  ['stays, within its TTL', ['stays']],
  ['**may end after the grace**', ['stays', 'ends early']],
  ['ends after the TTL', ['waits for the TTL']],
]);

function page(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

export function outcomesOf(row: Row): Outcome[] {
  const [, promise = ''] = new RegExp(`^\\| ${row}[^|]*\\|([^|]+)`, 'm').exec(page('docs/guides/takeover.md')) ?? [];
  return MEANINGS.get(promise.trim()) ?? expect.unreachable(`the manual has no known outcome for "${row}"`);
}

/** Returns the row for a holder that is alive. Without a fault of the nodes, `nodeFaultAtMs` is infinite. */
export function rowOf(team: TeamPlan, turn: Turn, nodeFaultAtMs: number): Row {
  if (turn.proxyFault === 'none') return 'The holder is paused';
  // No scheduled run starts during a proxy's fault, so nobody is a witness against its holder.
  const isAtRisk = turn.holderFault !== 'none' && team.kind === 'standby';
  return isAtRisk && mayLookDead(turn, nodeFaultAtMs) ? 'A proxy closes the lifeline' : 'A proxy reloads or restarts';
}

function mayLookDead({ proxyFault, span, downMs }: Turn, nodeFaultAtMs: number): boolean {
  const isRestart = proxyFault === 'restart';
  const reconnectsItself = span === (isRestart ? 'late' : 'brief');
  if (reconnectsItself) return false;
  // A standby has moved long before the old process closes the holder's lifeline.
  if (!isRestart && span === 'long') return true;
  const standbyReturnsAtMs = PROXY_FAULT_AT_MS + (isRestart ? downMs : SHUTDOWN_LIMIT_MS);
  return nodeFaultAtMs < standbyReturnsAtMs + LIFELINE_REPORT_MS;
}

/** Returns the manual's file for a proxy, with the test's addresses and shutdown limit. */
export function configOf(proxy: TeamPlan['proxy'], own: Ports, nodes: readonly Ports[]): string {
  const [block = ''] = blocksIn(page('docs/operations/proxies.md'), proxy);
  const limit = /(worker_shutdown_timeout|hard-stop-after) \w+/;
  expect(block).toMatch(limit);
  return block
    .replace(limit, `$1 ${SHUTDOWN_LIMIT_MS}ms`)
    .replaceAll(/192\.0\.2\.(\d+):(\d+)/g, (_, host: string, port: string) => {
      const { clientAddress, apiAddress } = nodes[Number(host) - 1] ?? own;
      return port === '7401' ? apiAddress : clientAddress;
    });
}
