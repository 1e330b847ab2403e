/** Tests watches over real sockets, against a scripted server and peers that behave badly. */
import dns from 'node:dns';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { Metadata, Server, ServerCredentials, type ServerWritableStream } from '@grpc/grpc-js';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { Header } from '../../../src/base/api.js';
import { failure } from '../../../src/base/errors.js';
import type { Revision } from '../../../src/base/revision.js';
import { connect } from '../../../src/client/index.js';
import type { OpenedWatch, WatchEnd } from '../../../src/client/watch/channel.js';
import { grpcWatches } from '../../../src/client/watch/grpc.js';
import { failureToStatus } from '../../../src/wire/public/status.js';
import { parseWatch, type UnvalidatedWatchRequest, WATCH_METHOD } from '../../../src/wire/public/watch.js';
import type { DecodedWatchMessage, WatchMessage } from '../../../src/base/watch.js';
import { TcpProxy } from '../../support/tcp-proxy.js';
import { until } from '../../support/until.js';
import { header } from '../world.js';
import { queueChanged } from './world.js';

const cleanUp: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const end of cleanUp.splice(0).reverse()) await end();
});

type Stream = ServerWritableStream<UnvalidatedWatchRequest, WatchMessage>;

async function serve(handler: (stream: Stream) => void): Promise<number> {
  const server = new Server();
  server.addService({ Watch: WATCH_METHOD }, { Watch: handler });
  cleanUp.push(() => {
    server.forceShutdown();
  });
  return new Promise((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, port) => {
      if (error === null) resolve(port);
      else reject(error);
    });
  });
}

interface Heard {
  readonly messages: DecodedWatchMessage[];
  end: WatchEnd | undefined;
  readonly watch: OpenedWatch;
}

function watch(endpoint: string, startRevision = 7): Heard {
  const messages: DecodedWatchMessage[] = [];
  const heard: Heard = {
    messages,
    end: undefined,
    watch: grpcWatches()(
      endpoint,
      { prefix: 'orders/', startRevision: startRevision as Revision },
      {
        message: (message) => messages.push(message),
        end: (end) => {
          if (heard.end !== undefined) throw new Error('a watch ended twice');
          heard.end = end;
        },
      },
    ),
  };
  cleanUp.push(() => {
    heard.watch.close();
  });
  return heard;
}

const at = (revision: number): Header => header({ revision: revision as Revision });

describe('a watch over gRPC', () => {
  it('sends its request, and receives every message and the end', async () => {
    const asked: unknown[] = [];
    const port = await serve((stream) => {
      asked.push(parseWatch(stream.request));
      stream.write({ header: at(7), update: { type: 'progress' } });
      stream.write({ header: at(9), update: { type: 'events', events: [queueChanged(8), queueChanged(9)] } });
      stream.write({ header: at(9), update: { type: 'compacted', oldest: 20 as Revision } });
      stream.end();
    });
    const heard = watch(`127.0.0.1:${port}`);
    await until('the end', () => heard.end !== undefined);
    expect(heard.end).toEqual({ type: 'ended' });
    expect(asked).toEqual([{ ok: { prefix: 'orders/', startRevision: 7 } }]);
    expect(heard.messages.map(({ header: { revision }, update }) => [revision, update?.type])).toEqual([
      [7, 'progress'],
      [9, 'events'],
      [9, 'compacted'],
    ]);
  });

  it('reports a failure with its reason and retry delay', async () => {
    const port = await serve((stream) => {
      const { code, message, trailers } = failureToStatus(failure('NO_LEADER', 'nobody leads'));
      const metadata = new Metadata();
      for (const [key, value] of trailers) metadata.set(key, typeof value === 'string' ? value : Buffer.from(value));
      stream.emit('error', { code, details: message, metadata });
    });
    const heard = watch(`127.0.0.1:${port}`);
    await until('the end', () => heard.end !== undefined);
    expect(heard.end).toMatchObject({ type: 'failure', failure: { reason: 'NO_LEADER' }, retryDelayMs: 200 });
  });

  it('reports a closed port, an unresponsive peer, a server without Watch and a broken connection', async () => {
    const gone = createServer();
    await new Promise<void>((resolve) => gone.listen(0, '127.0.0.1', resolve));
    const { port: nobody } = gone.address() as AddressInfo;
    await new Promise((resolve) => gone.close(resolve));
    const refused = watch(`127.0.0.1:${nobody}`);
    await until('the refusal', () => refused.end !== undefined);
    expect(refused.end).toMatchObject({ type: 'noResponse', why: 'connection refused (during the TCP connect)' });

    const sockets: Socket[] = [];
    const mute = createServer((socket) => {
      socket.on('error', () => socket.destroy());
      sockets.push(socket);
    });
    await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
    cleanUp.push(() => {
      for (const socket of sockets) socket.destroy();
      mute.close();
    });
    const silent = watch(`127.0.0.1:${(mute.address() as AddressInfo).port}`);
    await until('the end', () => silent.end !== undefined);
    expect(silent.end).toMatchObject({ type: 'noResponse', reached: false });

    const other = new Server();
    cleanUp.push(() => {
      other.forceShutdown();
    });
    const foreign = await new Promise<number>((resolve, reject) => {
      other.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, port) => {
        if (error === null) resolve(port);
        else reject(error);
      });
    });
    const elsewhere = watch(`127.0.0.1:${foreign}`);
    await until('the end', () => elsewhere.end !== undefined);
    expect(elsewhere.end).toMatchObject({ type: 'unexpected' });

    const port = await serve((stream) => {
      stream.write({ header: at(7), update: { type: 'progress' } });
    });
    const proxy = await TcpProxy.start(port);
    cleanUp.push(() => proxy.close());
    const broken = watch(proxy.address);
    await until('the first mark', () => broken.messages.length === 1);
    proxy.reset();
    await until('the end', () => broken.end !== undefined);
    expect(broken.end).toMatchObject({ type: 'noResponse', reached: true });
  });

  it('ends when its connection dies silently', async () => {
    const port = await serve((stream) => {
      stream.write({ header: at(7), update: { type: 'progress' } });
    });
    const proxy = await TcpProxy.start(port);
    cleanUp.push(() => proxy.close());
    const heard = watch(proxy.address);
    await until('the first message', () => heard.messages.length === 1);
    proxy.partition();
    await until('the end', () => heard.end !== undefined);
    expect(heard.end).toMatchObject({ type: 'noResponse' });
  });

  it('applies backpressure while it is paused, and receives nothing after it is closed', async () => {
    let taken = 0;
    let over = false;
    const events = Array.from({ length: 200 }, () => queueChanged(9));
    const port = await serve((stream) => {
      stream.on('cancelled', () => {
        over = true;
      });
      const send = (): void => {
        if (over) return;
        stream.write({ header: at(9), update: { type: 'events', events } }, () => {
          taken++;
          setImmediate(send);
        });
      };
      send();
    });
    const heard = watch(`127.0.0.1:${port}`);
    heard.watch.pause();
    let before = -1;
    await until('the server to be held up', () => {
      const still = before === taken && taken > 0;
      before = taken;
      return still;
    });
    const heldAt = heard.messages.length;
    heard.watch.resume();
    await until('it to go on', () => heard.messages.length > heldAt + 100);
    heard.watch.close();
    const closedAt = heard.messages.length;
    await until('the server to hear of it', () => over);
    expect(heard.messages.length).toBe(closedAt);
    expect(heard.end).toBeUndefined();
  });
});

describe('observe over gRPC', () => {
  it('connects although each DNS lookup takes longer than a watch waits for it', async () => {
    const port = await serve((stream) => {
      stream.write({ header: at(7), update: { type: 'progress' } });
    });
    const slowly = (): Promise<unknown> => sleep(1_500, [{ address: '127.0.0.1', family: 4 }]);
    const lookup = vi.spyOn(dns.promises, 'lookup').mockImplementation(slowly as never);
    const client = connect({ endpoints: [`slow.test:${port}`], callTimeoutMs: 15_000 });
    cleanUp.push(() => {
      lookup.mockRestore();
      return client.close();
    });
    const firsts = await Promise.all([client.observe().next(), client.observe().next()]);
    expect(firsts).toMatchObject([{ value: { revision: 7n } }, { value: { revision: 7n } }]);
  });

  it('skips a closed port and an unresponsive endpoint', async () => {
    const port = await serve((stream) => {
      stream.write({ header: at(7), update: { type: 'progress' } });
    });
    const mute = await TcpProxy.start(port);
    mute.silence();
    cleanUp.push(() => mute.close());
    const client = connect({ endpoints: ['127.0.0.1:1', mute.address, `127.0.0.1:${port}`] });
    cleanUp.push(() => client.close());
    for (let i = 0; i < 4; i++) {
      for await (const { revision } of client.observe()) {
        expect(revision).toBe(7n);
        break;
      }
    }
  });
});
