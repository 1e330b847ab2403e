import { isIPv6 } from 'node:net';
import type { Pod } from './api.js';

const TIMEOUT_MS = 3_000;

/** Returns the origin of a member's HTTP port, or undefined if the pod has no address yet, or no such port. */
export function httpOriginOf({ spec, status: { podIP } }: Pod): string | undefined {
  const port = spec.containers.flatMap(({ ports }) => ports).find(({ name }) => name === 'http');
  if (podIP === undefined || port === undefined) return undefined;
  const host = isIPv6(podIP) ? `[${podIP}]` : podIP;
  return `http://${host}:${port.containerPort}`;
}

/** Gets a page of a member's HTTP port. Rejects if the pod has no address yet, or does not respond. */
export async function fetchFromPod(pod: Pod, path: string): Promise<Response> {
  const origin = httpOriginOf(pod);
  if (origin === undefined) throw new Error(`${pod.metadata.name} has no address with the port http`);
  return await fetch(origin + path, { signal: AbortSignal.timeout(TIMEOUT_MS) });
}
