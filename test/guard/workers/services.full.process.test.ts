/** Runs the stale-holder scenario on services that receive the lease in HTTP headers or gRPC metadata. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { fencedCall } from '../../../src/guard/grpc/index.js';
import { GrpcCaller } from '../grpc/service.js';
import { HTTP } from '../http/frameworks.js';
import { bundle, IpcChild } from '../../support/processes/ipc-child.js';
import { ROOT } from '../../support/processes/package.js';
import { describeStaleHolder, type Stage } from './frame.js';
import type { RunningResource } from './resource.js';
import type { ServiceConfig } from './service-child.js';
import type { StoreKind } from './stores.js';

interface Listening {
  readonly type: 'listening';
  readonly url: string;
}

let programs: string;
beforeAll(async () => {
  programs = await bundle('services', 'guard/workers/service-child.ts');
});
afterAll(() => rm(programs, { recursive: true, force: true }));

function startService(framework: string, kind: StoreKind, { home }: Stage): IpcChild<Listening, object> {
  const order: ServiceConfig = { framework, kind, package: ROOT, directory: home, domain: 'guarded' };
  return new IpcChild(join(programs, 'service-child.mjs'), order);
}

async function startHttp(framework: string, kind: StoreKind, stage: Stage): Promise<RunningResource> {
  const service = startService(framework, kind, stage);
  const { url } = await service.next('listening');
  return {
    where: { kind: 'http', url, package: ROOT },
    async read() {
      const response = await fetch(`${url}/read`, { method: 'POST' });
      expect(response.status).toBe(200);
      return response.text();
    },
    [Symbol.asyncDispose]: () => service.kill(),
  };
}

async function startGrpc(kind: StoreKind, stage: Stage): Promise<RunningResource> {
  const service = startService('gRPC', kind, stage);
  const { url: address } = await service.next('listening');
  const caller = new GrpcCaller(address, fencedCall);
  return {
    where: { kind: 'grpc', address, package: ROOT },
    read: () => caller.plainly('/read'),
    [Symbol.asyncDispose]() {
      caller.close();
      return service.kill();
    },
  };
}

const STORE_OF: Readonly<Record<string, StoreKind>> = { express: 'LevelDB', fastify: 'LevelDB' };

for (const { name } of HTTP) {
  const kind = STORE_OF[name] ?? 'in-process';
  describeStaleHolder(`HTTP by ${name}, ${kind}`, (stage) => startHttp(name, kind, stage));
}

for (const kind of ['in-process', 'LevelDB'] as const) {
  describeStaleHolder(`gRPC, ${kind}`, (stage) => startGrpc(kind, stage));
}
