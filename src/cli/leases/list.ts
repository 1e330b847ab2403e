import type { DomainView } from '../../base/api.js';
import { MAX_PAGE_SIZE } from '../../base/limits.js';
import type { CommandSpec } from '../arguments/command.js';
import { CLUSTER_OPTIONS, LOCAL_OPTION, readFreshness, runOnCluster } from '../connection/options.js';
import { EXIT } from '../io.js';
import { printLines } from '../output/print.js';
import { printableJson } from '../output/printable.js';
import { type Cell, type Column, tableLines } from '../output/table.js';
import { leaseJson } from './views.js';

const COLUMNS: readonly Column[] = [
  { title: 'domain' },
  { title: 'token' },
  { title: 'holder' },
  { title: 'since' },
  { title: 'ttl ms', numeric: true },
  { title: 'left ms', numeric: true },
  { title: 'waiting', numeric: true },
];

/** `fencepost list [prefix]`. */
export const spec: CommandSpec = {
  operands: '[prefix]',
  options: [LOCAL_OPTION, ...CLUSTER_OPTIONS],
  notes:
    'Lists the domains and slots that are held, are in cool-down or have waiters. --json prints one line for each.',
  exitCodes:
    'Exit codes: 0 success, even if the list is empty; 2 usage error; 3 the cluster was unreachable or returned an error.',
  async run(input, io) {
    const prefix = input.optionalOperand() ?? '';
    const freshness = readFreshness(input);
    return await runOnCluster(input, io, async (cluster) => {
      // Keep only the rows in memory: each view also holds up to 4 KiB of metadata.
      const rows: (readonly Cell[])[] = [];
      let after = '';
      do {
        const { answer } = await cluster.call({ type: 'list', prefix, pageSize: MAX_PAGE_SIZE, after, freshness });
        if (input.has('json')) await printLines(io, answer.domains.map(asJson).map(printableJson));
        else rows.push(...answer.domains.map(asRow));
        after = answer.next;
      } while (after !== '');
      if (!input.has('json')) await printLines(io, tableLines(COLUMNS, rows, io.colour));
      return EXIT.ok;
    });
  },
};

function asJson({ domain, lease, leftMs, queueLength, coolDownLeftMs }: DomainView): unknown {
  return { domain, lease: lease === undefined ? null : leaseJson(lease), leftMs, queueLength, coolDownLeftMs };
}

function asRow({ domain, lease, leftMs, queueLength, coolDownLeftMs }: DomainView): readonly Cell[] {
  return [
    domain,
    lease === undefined ? '' : String(lease.token),
    lease?.holder ?? (coolDownLeftMs > 0 ? { text: `closed for ${coolDownLeftMs} ms`, tone: 'dim' } : ''),
    lease === undefined ? '' : new Date(lease.grantedAtUnixMs).toISOString(),
    lease === undefined ? '' : String(lease.ttlMs),
    leftMs === 0 ? '' : String(leftMs),
    String(queueLength),
  ];
}
