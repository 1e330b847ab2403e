/** The few calls to the Kubernetes API that `fencepost update-pods` makes, with the credentials of its pod. */
import { readFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { z } from 'zod';

const TIMEOUT_MS = 15_000;

const STATEFUL_SET = z.object({
  metadata: z.object({ generation: z.number() }),
  spec: z.object({ replicas: z.number(), updateStrategy: z.object({ type: z.string() }) }),
  status: z.object({
    observedGeneration: z.number().default(0),
    currentRevision: z.string().optional(),
    updateRevision: z.string().default(''),
    availableReplicas: z.number().default(0),
  }),
});
const PORT = z.object({ name: z.string().optional(), containerPort: z.number() });
const POD = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    labels: z.record(z.string(), z.string()),
    deletionTimestamp: z.string().optional(),
  }),
  spec: z.object({ containers: z.array(z.object({ ports: z.array(PORT).default([]) })) }),
  status: z.object({
    conditions: z.array(z.object({ type: z.string(), status: z.string() })).default([]),
    podIP: z.string().optional(),
  }),
});
const CONFIG_MAP = z.object({
  metadata: z.object({ resourceVersion: z.string() }),
  data: z.record(z.string(), z.string()).default({}),
});

/** The fields of a StatefulSet that an update depends on. */
export type StatefulSet = z.infer<typeof STATEFUL_SET>;
/** The fields of a pod that an update depends on. */
export type Pod = z.infer<typeof POD>;

/** A ConfigMap, as it was read. */
export type ConfigMap = z.infer<typeof CONFIG_MAP>;

/** The location of the API server, and the directory with a service account's `token`, `ca.crt` and `namespace`. */
export interface ApiAccess {
  readonly host: string;
  readonly port: string;
  readonly directory: string;
}

/** Returns the StatefulSet. Rejects if it does not exist or cannot be read. */
export async function getStatefulSet(access: ApiAccess, name: string): Promise<StatefulSet> {
  const { body } = await call(access, '/apis/apps/v1', `statefulsets/${name}`, []);
  return STATEFUL_SET.parse(JSON.parse(body));
}

/** Returns the pod, or undefined if it does not exist. */
export async function getPod(access: ApiAccess, name: string): Promise<Pod | undefined> {
  const { status, body } = await call(access, '/api/v1', `pods/${name}`, [404]);
  return status === 404 ? undefined : POD.parse(JSON.parse(body));
}

/** Evicts exactly this pod. Returns false if the disruption budget forbids it, or if the pod is already gone. */
export async function evict(access: ApiAccess, { metadata: { name, uid } }: Pod): Promise<boolean> {
  const eviction = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name },
    deleteOptions: { preconditions: { uid } },
  };
  const { status } = await call(access, '/api/v1', `pods/${name}/eviction`, [404, 409, 429], {
    method: 'POST',
    body: eviction,
  });
  return status < 300;
}

/**
 * Records that all pods run the update's revision. With OnDelete, older controllers never do that, so alerts report an
 * unfinished update forever (https://github.com/kubernetes/kubernetes/issues/73492).
 */
export async function completeUpdate(access: ApiAccess, name: string, { status }: StatefulSet): Promise<void> {
  if (status.currentRevision === status.updateRevision) return;
  const body = { status: { currentRevision: status.updateRevision } };
  await call(access, '/apis/apps/v1', `statefulsets/${name}/status`, [], { method: 'PATCH', body });
}

/** Returns the ConfigMap. Rejects if it does not exist or cannot be read. */
export async function getConfigMap(access: ApiAccess, name: string): Promise<ConfigMap> {
  const { body } = await call(access, '/api/v1', `configmaps/${name}`, []);
  return CONFIG_MAP.parse(JSON.parse(body));
}

/** Sets the keys of `changed.data`. Rejects if the ConfigMap is no longer at the version in `changed.metadata`. */
export async function patchConfigMap(access: ApiAccess, name: string, changed: ConfigMap): Promise<void> {
  await call(access, '/api/v1', `configmaps/${name}`, [], { method: 'PATCH', body: changed });
}

async function call(
  { host, port, directory }: ApiAccess,
  group: string,
  path: string,
  expected: readonly number[],
  payload?: { readonly method: 'POST' | 'PATCH'; readonly body: object },
): Promise<{ readonly status: number; readonly body: string }> {
  // Kubernetes rotates the token, so the files are read for every call.
  const read = async (file: string): Promise<string> => (await readFile(join(directory, file), 'utf8')).trim();
  const [token, ca, namespace] = await Promise.all([read('token'), read('ca.crt'), read('namespace')]);
  const options = {
    host,
    port,
    ca,
    path: `${group}/namespaces/${namespace}/${path}`,
    method: payload?.method ?? 'GET',
    headers: {
      authorization: `Bearer ${token}`,
      'content-type': payload?.method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    },
    signal: AbortSignal.timeout(TIMEOUT_MS),
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(options, resolve)
      .on('error', reject)
      .end(payload === undefined ? undefined : JSON.stringify(payload.body));
  });
  const [status, body] = [response.statusCode ?? 0, await text(response)];
  if (status >= 300 && !expected.includes(status)) throw new Error(`${path} returned status ${status}: ${body.trim()}`);
  return { status, body };
}
