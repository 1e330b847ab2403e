/** The API port over a scripted replica, a plain HTTP client and a stock Connect client. */
import { readFileSync } from 'node:fs';
import { type IncomingHttpHeaders, type OutgoingHttpHeaders, request as httpRequest } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import {
  createFileRegistry,
  type DescMethod,
  type DescMethodStreaming,
  type DescMethodUnary,
  fromBinary,
  toBinary,
} from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { compressionGzip, createConnectTransport } from '@connectrpc/connect-node';
import type { Call } from '../../../../src/base/api.js';
import type { DecodedWatchMessage, WatchCall } from '../../../../src/base/watch.js';
import type { ApiOptions } from '../../../../src/server/api/http/server.js';
import { encodeCall, METHOD_OF } from '../../../../src/wire/public/methods.js';
import type { PublicResponse } from '../../../../src/wire/public/response-encode.js';
import { WATCH_METHOD } from '../../../../src/wire/public/watch.js';
import { PROTO_DIRECTORY } from '../../../support/proto-path.js';
import type { Served } from '../kit.js';

export const ACQUIRE = '/fencepost.v1.LeaseService/Acquire';
export const STATUS = '/fencepost.v1.ClusterService/GetStatus';
export const JSON_TYPE = { 'content-type': 'application/json' };

const TYPES = createFileRegistry(
  fromBinary(FileDescriptorSetSchema, readFileSync(join(PROTO_DIRECTORY, 'fencepost-v1.binpb'))),
);

export interface ServedApi extends Served {
  readonly url: string;
  readonly apiPort: number;
}

/** Adds the API port to a running server. */
export async function withApi(served: Served, options: Partial<ApiOptions> = {}, scheme = 'http'): Promise<ServedApi> {
  const apiPort = await served.server
    .serveApi({ address: '127.0.0.1:0', hosts: [], pages: new Map(), ...options })
    .listen();
  return { ...served, apiPort, url: `${scheme}://127.0.0.1:${apiPort}` };
}

export interface HttpReply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  /** The parsed body of a JSON response. */
  readonly json: Record<string, unknown> | undefined;
}

/** Sends one request on its own connection. Unlike `fetch`, it may set any header. */
export function post(
  url: string,
  body: string | Buffer | object,
  headers: OutgoingHttpHeaders = JSON_TYPE,
  options: RequestOptions = {},
): Promise<HttpReply> {
  const request = url.startsWith('https') ? httpsRequest : httpRequest;
  return new Promise((resolve, reject) => {
    request(url, { method: 'POST', headers, agent: false, ...options }, (response) => {
      response.toArray().then((chunks: Buffer[]) => {
        const bytes = Buffer.concat(chunks);
        const isJson = response.headers['content-type'] === 'application/json' && bytes.length > 0;
        const json = isJson ? (JSON.parse(bytes.toString()) as HttpReply['json']) : undefined;
        resolve({ status: response.statusCode ?? 0, headers: response.headers, bytes, json });
      }, reject);
    })
      .on('error', reject)
      .end(typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body));
  });
}

/** Wraps the request of a streaming call. */
export function envelope(message: object): Buffer {
  const bytes = Buffer.from(JSON.stringify(message));
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}

function methodAt(path: string): DescMethod {
  const [, service = '', name] = path.split('/');
  const found = TYPES.getService(service)?.methods.find((each) => each.name === name);
  if (found === undefined) throw new Error(`no method ${path}`);
  return found;
}

export interface ConnectOptions {
  readonly binary?: boolean;
  readonly gzip?: boolean;
  readonly headers?: Record<string, string>;
  readonly tls?: RequestOptions;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

function transportOf(baseUrl: string, { binary = false, gzip = false, tls }: ConnectOptions) {
  return createConnectTransport({
    baseUrl,
    httpVersion: '1.1',
    useBinaryFormat: binary,
    ...(gzip && { sendCompression: compressionGzip, compressMinBytes: 0 }),
    nodeOptions: { ...tls, agent: false },
  });
}

/** Makes a call with connect-es. Rejects with its `ConnectError`. */
export async function connectCall(url: string, call: Call, options: ConnectOptions = {}): Promise<PublicResponse> {
  const { path, responseDeserialize } = METHOD_OF[call.type];
  const method = methodAt(path) as DescMethodUnary;
  const request = fromBinary(method.input, encodeCall(call));
  const { message } = await transportOf(url, options).unary(
    method,
    options.signal,
    options.timeoutMs,
    options.headers,
    request,
  );
  return responseDeserialize(Buffer.from(toBinary(method.output, message)));
}

/** Watches with connect-es. */
export async function* connectWatch(
  url: string,
  call: WatchCall,
  options: ConnectOptions = {},
): AsyncGenerator<DecodedWatchMessage> {
  const method = methodAt(WATCH_METHOD.path) as DescMethodStreaming;
  const requests = Readable.from([fromBinary(method.input, WATCH_METHOD.requestSerialize(call))]);
  const { message: messages } = await transportOf(url, options).stream(
    method,
    options.signal,
    options.timeoutMs,
    options.headers,
    requests,
  );
  for await (const message of messages)
    yield WATCH_METHOD.responseDeserialize(Buffer.from(toBinary(method.output, message)));
}
