import { isIPv6 } from 'node:net';
import type { Pod } from './api.js';

const TIMEOUT_MS = 3_000;

/** Gets a page of a member's HTTP port. Rejects if the pod has no address yet, or does not respond. */
export async function fetchFromPod({ metadata, spec, status: { podIP } }: Pod, path: string): Promise<Response> {
  const port = spec.containers.flatMap(({ ports }) => ports).find(({ name }) => name === 'http');
  if (podIP === undefined || port === undefined) throw new Error(`${metadata.name} has no address with the port http`);
  const host = isIPv6(podIP) ? `[${podIP}]` : podIP;
  return await fetch(`http://${host}:${port.containerPort}${path}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
}
