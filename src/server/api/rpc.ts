/**
 * Serves an RPC over the Connect protocol (https://connectrpc.com/docs/protocol). The request goes to the handler of the
 * gRPC port, so validation, limits, roles, errors and metrics cannot differ between the two ports.
 */
import type { DescMethod } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { assert } from '../../base/assert.js';
import { failure } from '../../base/errors.js';
import { MAX_REQUEST_BYTES } from '../call-account.js';
import type { ServedMethod } from '../call-meter.js';
import { type Intake, INTAKE_FULL } from '../intake.js';
import { callStatusOf, UNEXPECTED } from '../status.js';
import { ApiCall } from './call.js';
import { requestFromJson, responseToJson, schema } from './codec.js';
import type { ErrorStatus } from './errors.js';
import type { Exchange } from './exchange.js';
import { ApiStream, ENVELOPE_BYTES, openEnvelope } from './stream.js';

/** The longest delay of a Node.js timer. */
const MAX_TIMER_MS = 2 ** 31 - 1;
const ONE_ENVELOPE =
  'the body of a streaming call must be one envelope: a zero byte, the length of the message in 4 big-endian bytes, and the message';

/** A handler as this port calls it. The handler of a stream ignores `respond`. */
type Handler = (call: ApiCall, respond: (error: ErrorStatus | null, response?: unknown) => void) => void;

/** The parts of the server that an RPC uses. */
export interface RpcContext {
  readonly intake: Intake;
  readonly report: (error: unknown) => void;
}

/** A method of the API port. */
export class Rpc {
  readonly #method: ServedMethod;
  readonly #types: DescMethod;
  readonly #context: RpcContext;
  /** The content types of JSON and of binary messages. */
  readonly #contentTypes: readonly [string, string];

  constructor(method: ServedMethod, context: RpcContext) {
    const { path, responseStream } = method.definition;
    const [, service = '', name] = path.split('/');
    const types = schema()
      .getService(service)
      ?.methods.find((each) => each.name === name);
    assert(types !== undefined, () => `the schema has no method ${path}`);
    this.#method = method;
    this.#types = types;
    this.#context = context;
    const prefix = responseStream ? 'application/connect+' : 'application/';
    this.#contentTypes = [`${prefix}json`, `${prefix}proto`];
  }

  /** Checks the headers, reads the body and runs the call. */
  serve(exchange: Exchange): void {
    const { headers } = exchange.request;
    // A page of another site can send only form and text types without a CORS preflight, which this port never allows.
    const contentType = mediaTypeOf(headers['content-type'] ?? '');
    if (!this.#contentTypes.includes(contentType)) {
      const [json, binary] = this.#contentTypes;
      exchange.response.setHeader('accept-post', `${json}, ${binary}`);
      const found = JSON.stringify(contentType);
      exchange.reject(415, `Content-Type is ${found}; this method needs ${json} (or ${binary} for binary protobuf)`);
      return;
    }
    const encoding = headers['content-encoding'] ?? headers['connect-content-encoding'] ?? 'identity';
    if (encoding !== 'identity') {
      const details = 'compressed requests are not supported; the only encoding is identity';
      exchange.fail({ ...callStatusOf(failure('INVALID_REQUEST', details)), code: status.UNIMPLEMENTED });
      return;
    }
    const { 'connect-protocol-version': version = '1', 'connect-timeout-ms': timeout } = headers;
    if (version !== '1') exchange.reject(400, `Connect-Protocol-Version is ${JSON.stringify(version)}; it must be 1`);
    else if (timeout !== undefined && !/^\d{1,10}$/.test(String(timeout)))
      exchange.reject(400, `Connect-Timeout-Ms is ${JSON.stringify(timeout)}; it must be 1 to 10 digits`);
    else {
      const deadline = Date.now() + Number(timeout ?? Infinity);
      exchange.readBody(MAX_REQUEST_BYTES + (this.#method.definition.responseStream ? ENVELOPE_BYTES : 0), (size) => {
        this.#open(exchange, contentType, deadline, size);
      });
    }
  }

  #open(exchange: Exchange, contentType: string, deadline: number, size: number): void {
    const { definition } = this.#method;
    const json = contentType === this.#contentTypes[0];
    const encode = (response: unknown): Buffer => {
      const bytes = definition.responseSerialize(response);
      return json ? responseToJson(this.#types.output, bytes) : bytes;
    };
    const streams = definition.responseStream;
    const failed = (error: unknown): void => {
      this.#context.report(error);
      fail(callStatusOf(UNEXPECTED));
    };
    const call = streams
      ? new ApiStream(exchange, deadline, { contentType, encode, failed })
      : new ApiCall(exchange, deadline);
    const fail = (error: ErrorStatus): void => {
      if (streams) call.emit('error', error);
      else exchange.fail(error);
    };
    endAtDeadline(call, fail);
    const decodeAndRun = (): void => {
      const decoded = this.#decode(exchange.takeBody(), json);
      if ('problem' in decoded) {
        fail(callStatusOf(failure('INVALID_REQUEST', decoded.problem)));
        return;
      }
      call.request = decoded.request;
      (this.#method.handler as unknown as Handler)(call, (error, response) => {
        if (error === null) exchange.send(200, { 'content-type': contentType }, encode(response));
        else fail(error);
      });
    };
    const { intake } = this.#context;
    if (!intake.hasRoom(exchange.peer, size)) {
      fail(callStatusOf(INTAKE_FULL));
      return;
    }
    intake.submit(exchange.peer, size, () => {
      try {
        if (!call.cancelled && !exchange.response.writableEnded) decodeAndRun();
      } catch (error) {
        failed(error);
      }
    });
  }

  #decode(body: Buffer, json: boolean): { readonly request: unknown } | { readonly problem: string } {
    const { definition } = this.#method;
    const message = definition.responseStream ? openEnvelope(body) : body;
    if (message === undefined) return { problem: ONE_ENVELOPE };
    const bytes = json ? requestFromJson(this.#types.input, message) : message;
    if ('problem' in bytes) return bytes;
    try {
      return { request: definition.requestDeserialize(bytes) };
    } catch {
      // Only the health service throws here. The other methods leave malformed bytes to their handlers.
      return { problem: `the bytes are not a valid ${this.#types.input.name}` };
    }
  }
}

/** Drops the parameter `charset=utf-8`. A pattern for the whole header would take quadratic time on a long run of spaces. */
function mediaTypeOf(header: string): string {
  const parts = header.toLowerCase().split(';');
  return parts
    .map((part) => part.trim())
    .filter((part) => !/^charset="?utf-?8"?$/.test(part))
    .join('; ');
}

function endAtDeadline(call: ApiCall, fail: (error: ErrorStatus) => void): void {
  const leftMs = call.getDeadline() - Date.now();
  if (leftMs > MAX_TIMER_MS) return;
  const timer = setTimeout(
    () => {
      fail(callStatusOf(failure('TIMED_OUT', 'the call reached the deadline that its Connect-Timeout-Ms header set')));
    },
    Math.max(0, leftMs),
  );
  call.once('cancelled', () => {
    clearTimeout(timer);
  });
}
