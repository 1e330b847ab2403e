/**
 * Serves an RPC over the Connect protocol (https://connectrpc.com/docs/protocol). The request goes to the handler of the
 * gRPC port, so validation, limits, roles, errors and metrics cannot differ between the two ports.
 */
import type { DescMethod } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { assert } from '../../base/assert.js';
import { failure } from '../../base/errors.js';
import { type Intake, INTAKE_FULL } from '../admission/intake.js';
import type { ServedMethod } from '../admission/meter.js';
import { callStatusOf, UNEXPECTED } from '../grpc/errors.js';
import { MAX_REQUEST_BYTES } from '../grpc/http2.js';
import { ApiCall } from './call.js';
import { gunzip, jsonNames, requestFromJson, responseToJson, schema } from './codec.js';
import type { ErrorStatus } from './errors.js';
import type { Exchange } from './exchange.js';
import { ApiStream, ENVELOPE_BYTES, JSON_LINES, openEnvelope } from './stream.js';

/** The longest delay of a Node.js timer. */
const MAX_TIMER_MS = 2 ** 31 - 1;
/** The highest compression ratio of gzip. */
const GZIP_EXPANSION = 1_032;
const ONE_ENVELOPE =
  'the body of a streaming call must be one envelope: a zero byte, the length of the message in 4 big-endian bytes, and the message';

/** A handler as this port calls it. The handler of a stream ignores `respond`. */
type Handler = (call: ApiCall, respond: (error: ErrorStatus | null, response?: unknown) => void) => void;

/** The form of a request. */
interface Format {
  readonly contentType: string;
  readonly json: boolean;
  readonly enveloped: boolean;
  readonly gzip: boolean;
}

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
  readonly #contentTypes: readonly string[];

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
    const others = responseStream ? ['connect+json', 'connect+proto'] : ['proto'];
    this.#contentTypes = ['json', ...others].map((type) => `application/${type}`);
  }

  /** Checks the headers, reads the body and runs the call. */
  serve(exchange: Exchange): void {
    const { headers } = exchange.request;
    // A page of another site can send only form and text types without a CORS preflight, which this port never allows.
    const contentType = mediaTypeOf(headers['content-type'] ?? '');
    if (!this.#contentTypes.includes(contentType)) {
      exchange.response.setHeader('accept-post', this.#contentTypes.join(', '));
      exchange.reject(
        415,
        `Content-Type is ${JSON.stringify(contentType)}; this method needs ${this.#contentTypes.join(' or ')}`,
      );
      return;
    }
    const enveloped = contentType.includes('connect+');
    const encoding = String(
      headers['content-encoding'] ?? headers['connect-content-encoding'] ?? 'identity',
    ).toLowerCase();
    const format = { contentType, enveloped, json: contentType.endsWith('json'), gzip: encoding === 'gzip' };
    const { 'connect-protocol-version': version = '1', 'connect-timeout-ms': timeout } = headers;
    const call = this.#callOf(exchange, format, Date.now() + Number(timeout ?? Infinity));
    if (!format.gzip && encoding !== 'identity') {
      exchange.response.setHeader(enveloped ? 'connect-accept-encoding' : 'accept-encoding', 'gzip');
      call.fail({
        ...invalid(`the encoding is ${JSON.stringify(encoding)}; it must be gzip or identity`),
        code: status.UNIMPLEMENTED,
      });
    } else if (version !== '1')
      call.fail(invalid(`Connect-Protocol-Version is ${JSON.stringify(version)}; it must be 1`));
    else if (timeout !== undefined && !/^\d{1,10}$/.test(String(timeout)))
      call.fail(invalid(`Connect-Timeout-Ms is ${JSON.stringify(timeout)}; it must be 1 to 10 digits`));
    else this.#read(call, format);
  }

  #callOf(exchange: Exchange, format: Format, deadline: number): ApiCall {
    if (!this.#method.definition.responseStream) return new ApiCall(exchange, deadline);
    const stream: ApiCall = new ApiStream(exchange, deadline, {
      contentType: format.enveloped ? format.contentType : JSON_LINES,
      encode: (message) => this.#encode(message, format),
      failed: (error) => {
        this.#failed(stream, error);
      },
    });
    return stream;
  }

  #read(call: ApiCall, format: Format): void {
    const { exchange } = call;
    const { intake } = this.#context;
    const run = (): void => {
      try {
        if (!call.cancelled && !exchange.response.writableEnded) this.#run(call, format);
      } catch (error) {
        this.#failed(call, error);
      }
    };
    const received = (size: number): void => {
      endAtDeadline(call);
      if (intake.hasRoom(exchange.peer, size)) intake.submit(exchange.peer, size, run);
      else call.fail(callStatusOf(INTAKE_FULL));
    };
    const maxBytes = MAX_REQUEST_BYTES + (format.enveloped ? ENVELOPE_BYTES : 0);
    exchange.readBody(maxBytes, format.gzip ? GZIP_EXPANSION : 1, received, () => {
      call.fail(invalid(`the body has more than ${maxBytes} bytes; send fewer leases at a time`), 413);
    });
  }

  #run(call: ApiCall, format: Format): void {
    const decoded = this.#decode(call.exchange, format);
    if ('problem' in decoded) {
      call.fail(invalid(decoded.problem));
      return;
    }
    call.request = decoded.request;
    (this.#method.handler as unknown as Handler)(call, (error, response) => {
      if (error === null)
        call.exchange.send(200, { 'content-type': format.contentType }, this.#encode(response, format));
      else call.fail(error);
    });
  }

  #failed(call: ApiCall, error: unknown): void {
    this.#context.report(error);
    call.fail(callStatusOf(UNEXPECTED));
  }

  #encode(response: unknown, { json }: Format): Buffer {
    const bytes = this.#method.definition.responseSerialize(response);
    return json ? responseToJson(this.#types.output, bytes) : bytes;
  }

  #decode(
    exchange: Exchange,
    { json, enveloped, gzip }: Format,
  ): { readonly request: unknown } | { readonly problem: string } {
    const { definition } = this.#method;
    const body = exchange.takeBody();
    const sent = enveloped ? openEnvelope(body, gzip) : { message: body, compressed: gzip };
    if (sent === undefined) return { problem: ONE_ENVELOPE };
    const message = sent.compressed ? gunzip(sent.message) : sent.message;
    if ('problem' in message) return message;
    if (json) exchange.fieldNames = jsonNames(this.#types.input, message);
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
export function mediaTypeOf(header: string): string {
  const parts = header.toLowerCase().split(';');
  return parts
    .map((part) => part.trim())
    .filter((part) => !/^charset="?utf-?8"?$/.test(part))
    .join('; ');
}

function invalid(problem: string): ErrorStatus {
  return callStatusOf(failure('INVALID_REQUEST', problem));
}

function endAtDeadline(call: ApiCall): void {
  const leftMs = call.getDeadline() - Date.now();
  if (leftMs > MAX_TIMER_MS) return;
  const timer = setTimeout(
    () => {
      call.fail(
        callStatusOf(failure('TIMED_OUT', 'the call reached the deadline that its Connect-Timeout-Ms header set')),
      );
    },
    Math.max(0, leftMs),
  );
  call.once('cancelled', () => {
    clearTimeout(timer);
  });
}
