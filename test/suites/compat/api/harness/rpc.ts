/** A stock gRPC client, generated from the proto files that the package exports. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { loadSync, type MethodDefinition, type ServiceDefinition } from '@grpc/proto-loader';
import type { ClientFiles } from './node.js';
import { LIMIT_MS, type Workspace } from './workspace.js';

export class Rpc {
  readonly client: Client;
  /** Every method of the public services, by its bare name. */
  readonly methods: ReadonlyMap<string, MethodDefinition<object, object>>;

  constructor(workspace: Workspace, address: string, tls?: ClientFiles) {
    const { resolve } = createRequire(join(workspace.root, 'package.json'));
    const files = ['lease', 'cluster'].map((name) => resolve(`fencepost/proto/fencepost/v1/${name}.proto`));
    const includeDirs = files.map((file) => join(file, '../../..'));
    const definition = loadSync(files, { includeDirs, longs: String, enums: String });
    this.methods = new Map(
      ['LeaseService', 'ClusterService'].flatMap((service) =>
        Object.entries(definition[`fencepost.v1.${service}`] as ServiceDefinition),
      ),
    );
    const security =
      tls === undefined
        ? credentials.createInsecure()
        : credentials.createSsl(readFileSync(tls.ca), readFileSync(tls.key), readFileSync(tls.cert));
    this.client = new Client(address, security, {
      'grpc.enable_http_proxy': 0,
      // Node warns when the TLS server name is an IP address.
      ...(tls === undefined ? {} : { 'grpc.ssl_target_name_override': 'localhost' }),
    });
    workspace.onClose(() => {
      this.client.close();
    });
  }

  /** One unary call. Rejects with the `ServiceError`. */
  call<T = unknown>(name: string, request: object): Promise<T> {
    const method = this.methods.get(name);
    if (method === undefined) throw new Error(`the exported proto files have no method ${name}`);
    const { path, requestSerialize, responseDeserialize } = method;
    const options = { deadline: Date.now() + LIMIT_MS };
    return new Promise((done, fail) => {
      const respond = (error: ServiceError | null, response?: object): void => {
        if (error === null) done(response as T);
        else fail(error);
      };
      this.client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        new Metadata(),
        options,
        respond,
      );
    });
  }

  /** The error of a call; undefined when it succeeds. */
  errorOf(name: string, request: object): Promise<ServiceError | undefined> {
    return this.call(name, request).then(
      () => undefined,
      (error: unknown) => error as ServiceError,
    );
  }
}

/** The status code and trailers of a failed call. The message and the length of the retry delay may change. */
export function errorFacts(name: string, error: ServiceError | undefined): string[] {
  if (error === undefined) return [];
  const trailers = Object.entries(error.metadata.getMap())
    .filter(([key]) => /^(fencepost-|retry-|grpc-)/.test(key))
    .map(([key, value]) => `trailer ${key}${/-(reason|outcome)$/.test(key) ? ` = ${String(value)}` : ''}`);
  return [`code ${error.code}`, ...trailers].map((fact) => `gRPC error, ${name}: ${fact}`);
}
