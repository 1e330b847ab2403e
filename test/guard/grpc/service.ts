/**
 * A gRPC test service without a proto file. Messages are JSON, and the only method takes a URL, like the HTTP services.
 * This file is not in test/support/third-party, because that folder has a different copy of grpc-js than the guard.
 */
import {
  type ChannelOptions,
  Client,
  credentials,
  Metadata,
  Server,
  ServerCredentials,
  type ServerUnaryCall,
  type ServiceError,
} from '@grpc/grpc-js';
import { type fencedCall, type FencedLease, grpcFencing, type Outcome } from '../../../src/guard/grpc/index.js';
import { type HttpService, type Listening, textOf } from '../http/frameworks.js';

/** The type of both requests and responses. */
export interface Message {
  readonly text: string;
}

/** The path of the only method. */
export const METHOD = '/test.Store/Do';

/** The serialisers of a method definition. */
export const CODEC = {
  requestSerialize: encode,
  requestDeserialize: decode,
  responseSerialize: encode,
  responseDeserialize: decode,
};

type Call = ServerUnaryCall<Message, Message>;

/**
 * Starts a gRPC server for `service`. Like the HTTP services, it responds with the outcome's value. If the URL in a
 * request has the parameter `lose`, the server closes the connection after the work instead of responding.
 */
export async function startGrpc(service: HttpService): Promise<Listening> {
  const urlOf = ({ request }: Call): URL => new URL(request.text, 'http://localhost');
  const fencing = grpcFencing<Call>({ ...service, domains: (call) => service.domains(urlOf(call)) });
  const server = new Server();
  server.addService(
    { Do: { path: METHOD, requestStream: false, responseStream: false, ...CODEC } },
    {
      Do: fencing.unary<Message>(async (call, leases) => {
        const outcome = await service.handle(urlOf(call), leases);
        if (urlOf(call).searchParams.has('lose')) {
          const cancelled = new Promise((done) => call.once('cancelled', done));
          server.drain(url, 0);
          await cancelled;
        }
        return outcome.status === 'applied' ? { ...outcome, value: { text: textOf(outcome) } } : outcome;
      }),
    },
  );
  const url = await listen(server);
  return {
    url,
    [Symbol.asyncDispose]() {
      server.forceShutdown();
      return Promise.resolve();
    },
  };
}

/** Binds the server to a free port and returns its address. */
export async function listen(server: Server): Promise<string> {
  const port = await new Promise<number>((done, fail) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) done(bound);
      else fail(error);
    });
  });
  return `127.0.0.1:${port}`;
}

/** How a call ended. */
export interface CallEnd {
  readonly error: ServiceError | null;
  readonly value: string | undefined;
  readonly trailers: Metadata;
}

/** A client for the service that {@link startGrpc} starts. */
export class GrpcCaller {
  readonly #client: Client;
  readonly #fencedCall: typeof fencedCall;

  /** `send` is the `fencedCall` of the build under test. */
  constructor(address: string, send: typeof fencedCall, options: ChannelOptions = {}) {
    this.#client = new Client(address, credentials.createInsecure(), options);
    this.#fencedCall = send;
  }

  /** Makes a fenced call with these leases. */
  call(leases: FencedLease | readonly FencedLease[], text: string): Promise<Outcome<unknown>> {
    return this.#fencedCall<Message>(leases, (metadata, callback) =>
      this.#client.makeUnaryRequest(METHOD, encode, decode, { text }, metadata, callback),
    );
  }

  /** Makes a call without a lease. Throws if the service rejects it. */
  async plainly(text: string): Promise<string> {
    const { error, value } = await this.rawCall(text, new Metadata());
    if (error !== null) throw error;
    return value ?? '';
  }

  /** Makes a call with exactly this metadata and returns the raw result. */
  rawCall(text: string, metadata: Metadata): Promise<CallEnd> {
    return new Promise((done) => {
      let end: Omit<CallEnd, 'trailers'>;
      this.#client
        .makeUnaryRequest<Message, Message>(METHOD, encode, decode, { text }, metadata, (error, value) => {
          end = { error, value: value?.text };
        })
        .on('status', ({ metadata: trailers }) => {
          done({ ...end, trailers });
        });
    });
  }

  close(): void {
    this.#client.close();
  }
}

function encode(message: Message): Buffer {
  return Buffer.from(JSON.stringify(message));
}

function decode(bytes: Buffer): Message {
  return JSON.parse(bytes.toString()) as Message;
}
