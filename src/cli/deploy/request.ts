/**
 * What an operator asks of a deployment. Each subcommand plans one request, and nothing after that reads a flag. The directory
 * records the latest request, so that a repeated command continues its task.
 */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Input } from '../arguments/input.js';

/** Collects the problems of a request, which are reported together. */
export type Problems = Pick<Input, 'addProblem' | 'problems' | 'finish'>;

const names = z.array(z.string()).readonly().optional();
const byNode = z.record(z.string(), z.string()).optional();
const rebuild = { freezeMs: z.number(), floor: z.number().optional() };

/** A task that involves every node. */
const clusterTask = z.union([
  z.object({ type: z.literal('restore'), file: z.string(), ...rebuild }),
  z.object({ type: z.literal('recover'), survivor: z.string(), ...rebuild }),
  z.object({ type: z.literal('bootstrap'), ...rebuild }),
  z.object({ type: z.literal('upgrade'), mayDowngrade: z.boolean().optional() }),
  z.object({ type: z.enum(['move', 'readdress', 'apply', 'rotate-ca', 'switch-ca', 'drop-old-ca', 'destroy']) }),
]);

export const request = z.object({
  cluster: z.string().optional(),
  /** New nodes, and known ones with a new peer address. The first of `hosts` is that address. */
  nodes: z
    .array(z.object({ name: z.string(), hosts: z.array(z.string()).readonly() }))
    .readonly()
    .optional(),
  /** What `nodes` must be. `first` means that the deployment must not have started. */
  nodesAre: z.enum(['first', 'new', 'known']).optional(),
  sshHosts: byNode,
  clientHosts: byNode,
  /** Further names for the nodes' certificates. */
  addedNames: z
    .array(z.object({ name: z.string(), hosts: z.array(z.string()).readonly() }))
    .readonly()
    .optional(),
  /** Names that leave the certificates, and at which no node has ever run. */
  droppedNames: names,
  emptied: names,
  removed: names,
  clients: z
    .array(z.object({ name: z.string(), prefixes: z.array(z.string()) }))
    .readonly()
    .optional(),
  operators: names,
  rotated: names,
  /** The clients that keep only their newest bearer token. */
  droppedTokens: names,
  revoked: names,
  backup: z
    .object({ host: z.string().optional(), everyMs: z.number().optional(), keep: z.number().optional() })
    .optional(),
  /** Records that the cluster has run. */
  started: z.boolean().optional(),
  /** Renews the certificates. */
  renews: z.boolean().optional(),
  /** Also installs the folder of the backups, even if it has not changed. */
  syncs: z.boolean().optional(),
  task: clusterTask.optional(),
});

export type Request = z.infer<typeof request>;
export type ClusterTask = NonNullable<Request['task']>;

/** Whether the task stops all nodes at once, and starts them again. */
export function stopsCluster(task: ClusterTask | undefined): boolean {
  return task !== undefined && ('freezeMs' in task || task.type === 'move' || task.type === 'readdress');
}

/** Whether two requests ask for the same, in any order. */
export function sameRequest(left: Request, right: Request): boolean {
  return isDeepStrictEqual(canonical(left), canonical(right));
}

/** A renewal is cheap, and the certificates of an earlier one may be old by now. It therefore never continues one. */
export function isRenewal(asked: Request): boolean {
  return sameRequest(asked, { renews: true });
}

function canonical(asked: Request): Record<string, unknown> {
  const fields = Object.entries(JSON.parse(JSON.stringify(asked)) as Record<string, unknown>);
  const given = fields.filter(
    ([, value]) => value !== false && !isDeepStrictEqual(value, []) && !isDeepStrictEqual(value, {}),
  );
  const sorted = (list: unknown[]): string[] => list.map((each) => JSON.stringify(each)).sort();
  return Object.fromEntries(given.map(([key, value]) => [key, Array.isArray(value) ? sorted(value) : value]));
}
