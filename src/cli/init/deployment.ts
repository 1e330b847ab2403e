/** The record of what `init` has created, from which a later run continues. */
import { z } from 'zod';
import { isLoopback } from '../../base/address.js';
import { errorMessage } from '../../base/error-message.js';
import type { Changes } from '../cert/changes.js';
import { isFolderName, isHost } from '../cert/names.js';

export const RECORD = 'cluster.json';
/** The client with the operator role. */
export const ADMIN = 'admin';

const FIRST_PORTS = { client: 7101, peer: 7201, http: 7301, api: 7401 };

const name = z.string().refine(isFolderName);
const host = z.string().refine(isHost);
const node = z.object({
  name,
  /** Members and clients dial the first host. The others are only in the certificate. */
  hosts: z.tuple([host], host),
  /** Separates the ports of nodes that share a host. */
  portOffset: z.int().min(0).max(99),
  /** False for the nodes that bootstrap the cluster. */
  joins: z.boolean(),
});
const client = z.object({ name, prefixes: z.array(z.string()) });
const deployment = z.object({ cluster: name, nodes: z.array(node).min(1), clients: z.array(client) });

export type Node = z.infer<typeof node>;
export type Client = z.infer<typeof client>;
export type Deployment = z.infer<typeof deployment>;

/** Returns undefined before the first run. Throws if the record is invalid. */
export function readDeployment(changes: Changes): Deployment | undefined {
  const text = changes.read(RECORD);
  if (text === undefined) return undefined;
  try {
    return deployment.parse(JSON.parse(text));
  } catch (cause) {
    const why =
      cause instanceof z.ZodError
        ? `check ${cause.issues.map(({ path }) => z.core.toDotPath(path)).join(', ')}`
        : errorMessage(cause);
    throw new Error(`${changes.path(RECORD)} is not a record of init (${why}): correct it, or give a new --dir`, {
      cause,
    });
  }
}

/** Whether only its own machine can reach the node. */
export function isLocal({ hosts }: Node): boolean {
  return isLoopback({ host: hosts[0], port: 0 });
}

/** Returns `HOST:PORT` for one of the node's ports. */
export function addressOf({ hosts, portOffset }: Node, port: keyof typeof FIRST_PORTS, at = hosts[0]): string {
  return `${at.includes(':') ? `[${at}]` : at}:${FIRST_PORTS[port] + portOffset}`;
}
