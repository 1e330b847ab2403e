/** Tests streams. The lease is checked when a stream starts, and the guard checks it again for each message. */
import {
  Client,
  credentials,
  Metadata,
  Server,
  type ServerDuplexStream,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { outcomeOf } from '../../../src/guard/core/fenced.js';
import {
  type FencedLease,
  fencingInterceptor,
  fencingMetadata,
  grpcFencing,
  outcomeFrom,
} from '../../../src/guard/grpc/index.js';
import { memoryFence } from '../../../src/guard/memory.js';
import { CODEC, listen, type Message, METHOD } from './service.js';

type Stream = ServerDuplexStream<Message, Message>;

const LEASE: FencedLease = { domain: 'a', token: 5n, cluster: 'prod', incarnation: 'one' };

let texts: string[];
let received: Metadata | undefined;
let guard: ReturnType<typeof memoryFence<string[]>>;
let server: Server;
let client: Client;

beforeEach(async () => {
  texts = [];
  guard = memoryFence(texts);
  const fencing = grpcFencing<Stream>({ domains: () => 'a', guard });
  const add = async (call: Stream): Promise<void> => {
    received = call.metadata;
    const leases = await fencing.admit(call);
    for await (const { text } of call.iterator({ destroyOnReturn: false }) as AsyncIterable<Message>) {
      const outcome = await outcomeOf(guard.fenced(leases, (act) => act((owned) => owned.push(text))));
      call.write({ text: String(fencing.valueOf(outcome, leases)) });
    }
    call.end();
  };
  server = new Server();
  server.addService(
    { Do: { path: METHOD, requestStream: true, responseStream: true, ...CODEC } },
    {
      Do: (call: Stream) => {
        add(call).catch((error: unknown) => call.emit('error', error));
      },
    },
  );
  client = new Client(await listen(server), credentials.createInsecure());
});
afterEach(() => {
  client.close();
  server.forceShutdown();
});

function open(metadata: Metadata, leases: readonly FencedLease[] = []) {
  const interceptors = leases.length === 0 ? [] : [fencingInterceptor(leases)];
  const stream = client.makeBidiStreamRequest<Message, Message>(
    METHOD,
    CODEC.requestSerialize,
    CODEC.responseDeserialize,
    metadata,
    { interceptors },
  );
  const failure = new Promise<ServiceError>((done) =>
    stream.on('error', (error) => {
      done(error as ServiceError);
    }),
  );
  const ask = (text: string): Promise<string> =>
    new Promise((done) => {
      stream.once('data', (message: Message) => {
        done(message.text);
      });
      stream.write({ text });
    });
  return { stream, failure, ask };
}

describe('a stream', () => {
  it('continues until a message arrives under a stale token', async () => {
    const { stream, failure, ask } = open(fencingMetadata(LEASE));
    expect(await ask('first')).toBe('1');
    expect(await ask('second')).toBe('2');
    await guard.fenced({ ...LEASE, token: 6n }, () => undefined);
    stream.write({ text: 'late' });
    stream.write({ text: 'later' });
    const error = await failure;
    expect(error.code).toBe(status.FAILED_PRECONDITION);
    expect(outcomeFrom(error)).toEqual({ status: 'stale', fence: 6n });
    expect(texts).toEqual(['first', 'second']);
  });

  it('is rejected at its start if the lease is stale or missing', async () => {
    guard.reset({ ...LEASE, token: 6n });
    expect(outcomeFrom(await open(fencingMetadata(LEASE)).failure)).toEqual({ status: 'stale', fence: 6n });
    const plain = await open(new Metadata()).failure;
    expect([plain.code, outcomeFrom(plain)]).toEqual([status.INVALID_ARGUMENT, undefined]);
    expect(texts).toEqual([]);
  });
});

describe('the interceptor', () => {
  it('replaces the fencing metadata with its own leases, and keeps other metadata', async () => {
    const metadata = fencingMetadata({ ...LEASE, token: 1n });
    metadata.set('mine', 'yes');
    const { ask, stream } = open(metadata, [LEASE]);
    expect(await ask('first')).toBe('1');
    stream.end();
    expect([received?.get('fencing-token'), received?.get('mine')]).toEqual([['5'], ['yes']]);
    expect(metadata.get('fencing-token')).toEqual(['1']);
  });

  it('rejects an invalid lease and an empty list', () => {
    expect(() => fencingInterceptor({ ...LEASE, token: 0n })).toThrow('not a lease: token must be');
    expect(() => fencingInterceptor([])).toThrow('an operation needs at least one lease');
  });
});
