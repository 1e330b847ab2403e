/** Decodes a request of the Connect protocol (https://connectrpc.com/docs/protocol), and passes it to its method. */
import { failure } from '../../../base/errors.js';
import { MAX_REQUEST_BYTES } from '../admission/account.js';
import type { Admission } from '../admission/admission.js';
import type { StreamMethod, UnaryMethod } from '../admission/call.js';
import { type ApiCall, ApiStreamCall, ApiUnaryCall, ENVELOPE_BYTES, JSON_LINES, openEnvelope } from './call.js';
import { type Decoded, gunzip, jsonNames, namesNotIn, requestFromJson, responseToJson } from './codec.js';
import { invalid, unimplemented } from './errors.js';
import type { Exchange } from './exchange.js';

/** The longest delay of a Node.js timer. */
const MAX_TIMER_MS = 2 ** 31 - 1;
/** The highest compression ratio of gzip. */
const GZIP_EXPANSION = 1_032;
const ONE_ENVELOPE =
  'the body of a streaming call must be one envelope: a zero byte, the length of the message in 4 big-endian bytes, and the message';

/** A method with one request. */
type ApiMethod = UnaryMethod | StreamMethod;

/** Passes the decoded request of a call to its method. */
type Serve = (request: unknown) => void;

/** The form of a request. */
interface Format {
  readonly contentType: string;
  readonly json: boolean;
  readonly enveloped: boolean;
  readonly gzip: boolean;
}

/** A method of the API port. */
export class Rpc {
  readonly #method: ApiMethod;
  readonly #admission: Admission;
  readonly #contentTypes: readonly string[];
  readonly #jsonNames: ReadonlyMap<string, string>;

  constructor(method: ApiMethod, admission: Admission) {
    this.#method = method;
    this.#admission = admission;
    this.#jsonNames = jsonNames(method.codec.request);
    const others = method.kind === 'serverStream' ? ['connect+json', 'connect+proto'] : ['proto'];
    this.#contentTypes = ['json', ...others].map((type) => `application/${type}`);
  }

  /** Checks the headers, reads the body and runs the call. */
  serve(exchange: Exchange): void {
    const { headers } = exchange.request;
    // A page of another site can send only form and text types without a CORS preflight, which this port never allows.
    const contentType = mediaTypeOf(headers['content-type'] ?? '');
    if (!this.#contentTypes.includes(contentType)) {
      exchange.response.setHeader('accept-post', this.#contentTypes.join(', '));
      const problem = `Content-Type is ${JSON.stringify(contentType)}; this method needs ${this.#contentTypes.join(' or ')}`;
      exchange.fail(invalid(problem), 415);
      return;
    }
    const enveloped = contentType.includes('connect+');
    const encoding = String(
      headers['content-encoding'] ?? headers['connect-content-encoding'] ?? 'identity',
    ).toLowerCase();
    const format = { contentType, enveloped, json: contentType.endsWith('json'), gzip: encoding === 'gzip' };
    const { 'connect-protocol-version': version = '1', 'connect-timeout-ms': timeout } = headers;
    const [call, serve] = this.#callOf(exchange, format, Date.now() + Number(timeout ?? Infinity));
    if (!format.gzip && encoding !== 'identity') {
      exchange.response.setHeader(enveloped ? 'connect-accept-encoding' : 'accept-encoding', 'gzip');
      call.fail(unimplemented(`the encoding is ${JSON.stringify(encoding)}; it must be gzip or identity`));
    } else if (version !== '1')
      call.fail(invalid(`Connect-Protocol-Version is ${JSON.stringify(version)}; it must be 1`));
    else if (timeout !== undefined && !/^\d{1,10}$/.test(String(timeout)))
      call.fail(invalid(`Connect-Timeout-Ms is ${JSON.stringify(timeout)}; it must be 1 to 10 digits`));
    else this.#read(call, format, serve);
  }

  #callOf(exchange: Exchange, format: Format, deadline: number): [ApiCall, Serve] {
    const method = this.#method;
    const contentType = method.kind === 'unary' || format.enveloped ? format.contentType : JSON_LINES;
    const encode = (response: unknown): Buffer => this.#encode(response, format);
    const options = { deadline, contentType, encode, report: this.#admission.report };
    if (method.kind === 'unary') {
      const call = new ApiUnaryCall(exchange, options);
      return [call, method.serve.bind(method, call)];
    }
    const call = new ApiStreamCall(exchange, options);
    return [call, method.serve.bind(method, call)];
  }

  #read(call: ApiCall, format: Format, serve: Serve): void {
    const { exchange } = call;
    const run = (): void => {
      const decoded = this.#decode(exchange, format);
      if ('problem' in decoded) call.fail(invalid(decoded.problem));
      else serve(decoded.request);
    };
    const received = (size: number): void => {
      endAtDeadline(call);
      const full = this.#admission.queueDecoding(call, size, () => {
        call.whileOpen(run);
      });
      if (full !== undefined) call.fail(full);
    };
    const maxBytes = MAX_REQUEST_BYTES + (format.enveloped ? ENVELOPE_BYTES : 0);
    exchange.readBody(maxBytes, format.gzip ? GZIP_EXPANSION : 1, received, () => {
      call.fail(invalid(`the body has more than ${maxBytes} bytes; send fewer leases at a time`), 413);
    });
  }

  #encode(response: unknown, { json }: Format): Buffer {
    const { codec } = this.#method;
    return json ? responseToJson(codec, response) : codec.responseSerialize(response);
  }

  #decode(exchange: Exchange, { json, enveloped, gzip }: Format): Decoded {
    const { codec } = this.#method;
    const body = exchange.takeBody();
    const sent = enveloped ? openEnvelope(body, gzip) : { message: body, compressed: gzip };
    if (sent === undefined) return { problem: ONE_ENVELOPE };
    const message = sent.compressed ? gunzip(sent.message) : sent.message;
    if ('problem' in message) return message;
    if (json) {
      exchange.fieldNames = namesNotIn(this.#jsonNames, message);
      return requestFromJson(codec, message);
    }
    try {
      return { request: codec.requestDeserialize(message) };
    } catch {
      // Only the health service throws here. The other methods leave malformed bytes to their handlers.
      return { problem: `the bytes are not a valid ${codec.request.name}` };
    }
  }
}

/** Drops the parameter `charset=utf-8`. A pattern for the whole header would take quadratic time on a long run of spaces. */
export function mediaTypeOf(header: string): string {
  if (header === 'application/json') return header;
  const parts = header.toLowerCase().split(';');
  return parts
    .map((part) => part.trim())
    .filter((part) => !/^charset="?utf-?8"?$/.test(part))
    .join('; ');
}

function endAtDeadline(call: ApiCall): void {
  const leftMs = Math.max(0, call.deadline - Date.now());
  if (leftMs > MAX_TIMER_MS) return;
  const timer = setTimeout(() => {
    call.fail(failure('TIMED_OUT', 'the call reached the deadline that its Connect-Timeout-Ms header set'));
  }, leftMs);
  call.onClose(() => {
    clearTimeout(timer);
  });
}
