/** The record of what has been deployed, from which a later run continues. */
import { z } from 'zod';
import { isLoopback } from '../../base/address.js';
import { errorMessage } from '../../base/error-message.js';
import type { Changes } from '../cert/changes.js';
import { isFolderName, isHost } from '../cert/names.js';
import { request } from './request.js';

export const RECORD = 'cluster.json';
/** The first operator. */
export const ADMIN = 'admin';
/** The client that saves the scheduled backups. */
export const BACKUP = 'backup';

const FIRST_PORTS = { client: 7101, peer: 7201, http: 7301, api: 7401 };

type Port = keyof typeof FIRST_PORTS;

const name = z.string().refine(isFolderName);
const host = z.string().refine(isHost);
const node = z.object({
  name,
  /** The peers dial the first host. All are in the certificate. */
  hosts: z.tuple([host], host),
  /** Where ssh and the clients reach the node, if not at the first host. */
  sshHost: host.optional(),
  clientHost: host.optional(),
  /** Separates the ports of nodes that share a host. */
  portOffset: z.int().min(0).max(99),
  /** Whether 0.4.0 added the node later, and left it out of the other nodes' settings. Each run repairs that. */
  joins: z.boolean(),
});
const client = z.object({
  name,
  prefixes: z.array(z.string()),
  /** Absent for a holder of the prefixes, and for the first operator. */
  role: z.enum(['operator', 'backup']).optional(),
  /** The hash of the newest token, while older ones still work. */
  rotatedTo: z.string().optional(),
});
/** A host that the node `name` has left. ssh reaches it as `host`. */
const oldHost = z.object({
  name,
  host,
  peerHost: host,
  /** Whether a task has seen that nothing is left to erase. Nobody reports back whether printed steps were followed. */
  erased: z.boolean().optional(),
});
const deployment = z.object({
  cluster: name,
  nodes: z.array(node).min(1),
  clients: z.array(client),
  /** Whether the cluster has run, so that empty nodes mean a loss and not a first start. */
  started: z.boolean().optional(),
  /** Whether all clients have got the prefixes of their outboxes. They get them once, so that an edit can take them away. */
  outboxes: z.boolean().optional(),
  /** The floor of the latest restore or bootstrap. */
  floor: z.int().positive().optional(),
  /** When that floor was chosen, in Unix milliseconds. A rebuild before 0.9.0 has no such time, and keeps no lead. */
  floorUnixMs: z.int().positive().optional(),
  /** The grant freeze of the latest rebuild, if that was a bootstrap without data. */
  freezeMs: z.int().positive().optional(),
  /** The latest stage of an unfinished change of the CAs. */
  caChange: z.enum(['rotate-ca', 'switch-ca']).optional(),
  backup: z.object({ host, everyMs: z.int().positive(), keep: z.int().positive() }).optional(),
  /**
   * The nodes whose hosts the latest run changed, at each address where they may still run, newest first. That run can thus
   * be corrected, or repeated with another task.
   */
  former: z.array(node).optional(),
  oldHosts: z.array(oldHost).optional(),
  /** The nodes that the latest run added. */
  unconfirmed: z.array(name).optional(),
  /** The hash of each file as it was last written, which tells an outdated file from an edited one. */
  written: z.record(z.string(), z.string()).optional(),
});

/** How far an unfinished task has come through ssh. */
const progress = z.object({
  /** What the operator typed, and what that asks for. Releases up to 0.7.0 recorded no request. */
  command: z.string(),
  request: request.optional(),
  /** Whether the latest run repeated its predecessor, which changes its steps. */
  repeats: z.boolean(),
  /** The hash of the actions that `done` counts, and of what they install. */
  fingerprint: z.string(),
  done: z.int().min(0),
  /** What the task's earlier runs left for the operator. */
  chores: z.array(z.string()).readonly(),
});

const record = deployment.extend({
  sshUser: z
    .string()
    .regex(/^\w[\w.@-]*$/)
    .optional(),
  /** The latest run and the deployment that it began with, from which the same command plans the same task. */
  latest: z
    .object({
      /** The text of the command. */
      flags: z.string(),
      request: request.optional(),
      stamp: z.string().regex(/^[\dTZ.]+$/),
      before: deployment.optional(),
      progress: progress.optional(),
    })
    .optional(),
});

export type Recorded = z.infer<typeof record>;
export type Progress = z.infer<typeof progress>;
export type Node = z.infer<typeof node>;
export type OldHost = z.infer<typeof oldHost>;
export type Client = z.infer<typeof client>;
export type Deployment = z.infer<typeof deployment>;
export type Schedule = NonNullable<Deployment['backup']>;

/** Returns undefined before the first run. Throws if the record is invalid. */
export function readDeployment(changes: Changes): Recorded | undefined {
  const text = changes.read(RECORD);
  if (text === undefined) return undefined;
  try {
    return record.parse(JSON.parse(text.trim()));
  } catch (cause) {
    const why =
      cause instanceof z.ZodError
        ? `check ${cause.issues.map(({ path }) => z.core.toDotPath(path)).join(', ')}`
        : errorMessage(cause);
    throw new Error(
      `${changes.path(RECORD)} is not the record of a deployment (${why}): correct it, or give a new --dir`,
      {
        cause,
      },
    );
  }
}

export function writeDeployment(changes: Changes, recorded: Recorded): void {
  changes.write(RECORD, `${JSON.stringify(recorded, undefined, 2)}\n`);
}

export function isOperator(client: Client): boolean {
  return client.name === ADMIN || client.role === 'operator';
}

/** Returns the nodes as the setting `members` lists them. */
export function membersOf(nodes: readonly Node[]): string {
  return nodes.map((each) => `${each.name}=${addressOf(each, 'peer')}`).join();
}

/** Whether only its own machine can reach the node. */
export function isLocal({ hosts }: Node): boolean {
  return isLoopback({ host: hosts[0], port: 0 });
}

/** Returns the name with which ssh reaches the node's host. */
export function sshHostOf({ sshHost, hosts }: Node): string {
  return sshHost ?? hosts[0];
}

export function portOf({ portOffset }: Node, port: Port): number {
  return FIRST_PORTS[port] + portOffset;
}

/** Returns `HOST:PORT` for one of the node's ports. By default, the host is the one that the port's callers dial. */
export function addressOf(node: Node, port: Port, host?: string): string {
  const at = host ?? (port === 'client' || port === 'api' ? node.clientHost : undefined) ?? node.hosts[0];
  return `${at.includes(':') ? `[${at}]` : at}:${portOf(node, port)}`;
}
