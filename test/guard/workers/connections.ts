/** A worker's connection to each kind of resource. */
import { join } from 'node:path';
import { retryUntilSettled } from '../../../src/guard/conformance/check.js';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import type { FencedLease } from '../../../src/guard/core/types.js';
import type * as grpc from '../../../src/guard/grpc/index.js';
import type * as http from '../../../src/guard/http/index.js';
import type * as redis from '../../../src/guard/redis/index.js';
import { GrpcCaller } from '../grpc/service.js';
import { ALL_REDIS_DRIVERS } from '../../support/third-party/redis.js';
import { toDynamo } from './dynamodb.js';
import type { Connection, Status, ResourceAddress } from './resource.js';
import { withoutS3Guard, throughS3Guard } from './s3.js';

/** Connects to a resource. If `guarded` is false, the guard is bypassed. `path` is the root of the package. */
export async function connectTo(where: ResourceAddress, guarded: boolean, path: string): Promise<Connection> {
  switch (where.kind) {
    case 'server':
      return overHttp(where.url, guarded);
    case 'http':
      return withHeaders(where.url, where.package, guarded);
    case 'grpc':
      return withMetadata(where.address, where.package, guarded);
    case 'redis':
      return await toRedis(where, guarded, path);
    case 's3':
      return guarded ? throughS3Guard(where.place) : withoutS3Guard(where.place);
    case 'dynamodb':
      return toDynamo(where.url, guarded);
  }
}

/** Connects to `store-server-child.ts`. */
function overHttp(url: string, guarded: boolean): Connection {
  // Each call uses a new connection, because the server would close a kept-alive one during a long pause.
  const headers = { connection: 'close' };
  const post = async (path: string, lease: FencedLease, value: string): Promise<Status> => {
    const { domain, token, cluster, incarnation } = lease;
    const body = JSON.stringify({ lease: { domain, token: token.toString(), cluster, incarnation }, value });
    const response = await fetch(`${url}/${path}`, { method: 'POST', headers, body });
    if (!response.ok) throw new Error(await response.text());
    return ((await response.json()) as { readonly status: Status }).status;
  };
  return {
    open: (lease) => (guarded ? post('open', lease, '') : Promise.resolve('applied')),
    read: async () => (await fetch(url, { headers })).text(),
    write: (lease, value) => post(guarded ? 'write' : 'write-unguarded', lease, value),
  };
}

/** Connects to `service-child.ts` over HTTP. */
function withHeaders(url: string, path: string, guarded: boolean): Connection {
  // Each call uses a new connection, because the server would close a kept-alive one during a long pause.
  const init = { method: 'POST', headers: { connection: 'close' } };
  const send = async (lease: FencedLease, address: string): Promise<Status> => {
    const { fencedFetch } = (await import(`${path}/dist/guard/http/index.js`)) as typeof http;
    return (await fencedFetch(lease)(url + address, init)).status;
  };
  const plainly = async (address: string): Promise<string> => (await fetch(url + address, init)).text();
  return toService(send, plainly, guarded);
}

/** Connects to `service-child.ts` over gRPC. */
function withMetadata(address: string, path: string, guarded: boolean): Connection {
  const loaded = import(`${path}/dist/guard/grpc/index.js`) as Promise<typeof grpc>;
  const calling = loaded.then(({ fencedCall }) => new GrpcCaller(address, fencedCall));
  const send = async (lease: FencedLease, text: string): Promise<Status> =>
    (await (await calling).call(lease, text)).status;
  return toService(send, async (text) => (await calling).plainly(text), guarded);
}

function toService(
  send: (lease: FencedLease, address: string) => Promise<Status>,
  plainly: (address: string) => Promise<string>,
  guarded: boolean,
): Connection {
  return {
    open: (lease) => (guarded ? send(lease, '/open') : Promise.resolve('applied')),
    read: () => plainly('/read'),
    async write(lease, value) {
      const query = `?value=${encodeURIComponent(value)}`;
      if (guarded) return send(lease, `/write${query}`);
      return (await plainly(`/write-unguarded${query}`)) === 'done' ? 'applied' : 'rejected';
    },
  };
}

/** Connects to Redis. Guarded and plain commands share one connection, as in a typical worker. */
async function toRedis(
  { driver: name, port, cluster }: Extract<ResourceAddress, { kind: 'redis' }>,
  guarded: boolean,
  path: string,
): Promise<Connection> {
  const key = '{guarded}:text';
  const driver = ALL_REDIS_DRIVERS.find((each) => each.name === name);
  if (driver === undefined) throw new Error(`unknown driver ${name}`);
  const guards = (await import(join(path, 'dist/guard/redis/index.js'))) as typeof redis;
  const connection = await (cluster ? driver.connectCluster(port) : driver.connect(port));
  const create = cluster ? guards.redisClusterFence : guards.redisFence;
  const fence = create(connection.client);
  return {
    open: async (lease) =>
      guarded ? (await retryUntilSettled(() => outcomeOf(fence.fenced(lease, [])))).status : 'applied',
    read: async () => ((await connection.send('GET', key)) ?? '') as string,
    async write(lease, value) {
      if (guarded) return (await retryUntilSettled(() => outcomeOf(fence.fenced(lease, [['SET', key, value]])))).status;
      await connection.send('SET', key, value);
      return 'applied';
    },
  };
}
