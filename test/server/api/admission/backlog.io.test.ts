/** Clients that leak connections, do not read responses or do not finish requests, beside one that behaves. */
import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, type IncomingHttpHeaders } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { Answer } from '../../../../src/base/api.js';
import { issue } from '../../../../src/cli/cert/authority.js';
import { BACKLOG_LIMITS, type BacklogLimits } from '../../../../src/server/api/admission/backlog.js';
import { MessageFrames } from '../../../../src/server/api/grpc/http2.js';
import { METHODS } from '../../../../src/wire/public/messages.js';
import { encodeCall } from '../../../../src/wire/public/methods.js';
import { PIPELINE_METHOD, readResults, RequestBatch } from '../../../../src/wire/public/pipeline.js';
import { WATCH_METHOD } from '../../../../src/wire/public/watch.js';
import { TEST_CA, SERVER, tlsOf, writeCertificateFiles } from '../../../support/certificates.js';
import { poolOf } from '../../../support/pools.js';
import { until } from '../../../support/until.js';
import {
  ANSWERING,
  answerTo,
  atEnd,
  CALLS,
  clientOf,
  DOMAIN,
  endAll,
  ENDED,
  HEADER,
  LEASE,
  type Script,
  sendCall,
  serve,
  type Served,
  SILENT,
  TOKEN,
} from '../kit.js';
import { renewOf } from '../pipeline/kit.js';

afterEach(endAll);

const KIB = 1024;
const MIB = 1024 * KIB;
const LIMITS: BacklogLimits = {
  connectionSoft: { requests: MIB, responses: MIB },
  connectionHard: 3 * MIB,
  nodeSoft: 2 * MIB,
  guaranteed: 64 * KIB,
  nodeHard: 4 * MIB,
  nodeCalls: 500,
};
const REFLECTION = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const NODE = await issue(TEST_CA, SERVER);

const BIG_LEASE = { ...LEASE, metadata: [['k', 'x'.repeat(4_000)]] } as const;
const ROW = { domain: DOMAIN, lease: BIG_LEASE, leftMs: 1, queueLength: 0, coolDownLeftMs: 0 };
/** About 200 KiB each. */
const PAGE: Answer = { type: 'list', domains: Array<typeof ROW>(50).fill(ROW), next: '' };
const LOSS = { type: 'ended', ended: { ...ENDED, note: 'n'.repeat(500) } } as const;
const LOSSES: Answer = { type: 'renew', results: Array<typeof LOSS>(400).fill(LOSS) };

/** Responds at once. List and the renewal of `lost/…` get large responses, and an acquire gets a grant of 4 KiB. */
const LARGE: Script = ({ id, call }, calls) => {
  let answer = answerTo(call);
  if (call.type === 'list') answer = PAGE;
  if (call.type === 'renew' && call.leases[0]?.domain.startsWith('lost/') === true) answer = LOSSES;
  if (answer.type === 'acquire') answer = { ...answer, outcome: { type: 'granted', lease: BIG_LEASE } };
  queueMicrotask(() => {
    calls.answer(id, HEADER, { type: 'answer', answer, revision: HEADER.revision });
  });
};

const limited = (script = LARGE, limits = LIMITS): Promise<Served> =>
  serve(script, undefined, undefined, undefined, { limits });

/** By default its flow-control window is zero, so that no byte of a response can leave the node. */
function sessionAt({ address }: Served, initialWindowSize = 0, scheme = 'http'): ClientHttp2Session {
  const session = connect(`${scheme}://${address}`, {
    settings: { initialWindowSize },
    maxSessionMemory: 1_000,
    ca: TEST_CA.cert,
  });
  atEnd(() => {
    session.destroy();
  });
  return session.on('error', () => undefined);
}

function open(session: ClientHttp2Session, path: string): ClientHttp2Stream {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
  return session.request(headers).on('error', () => undefined);
}

function framed(message: Buffer, length = message.length): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

/** `sent` when a response has begun, else the reason and outcome of the error. */
async function outcomeOf(stream: ClientHttp2Stream): Promise<string> {
  const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  const reason = headers['fencepost-reason'];
  return reason === undefined ? 'sent' : `${String(reason)} ${String(headers['fencepost-outcome'])}`;
}

function call(session: ClientHttp2Session, type: keyof typeof CALLS): Promise<string> {
  return outcomeOf(open(session, METHODS[type].path).end(framed(encodeCall(CALLS[type]))));
}

async function expectServed({ address }: Served): Promise<void> {
  expect(await sendCall(clientOf(address), CALLS.list)).toHaveProperty('response');
}

async function untilEmpty({ server: { backlog } }: Served): Promise<void> {
  await until('an empty backlog', () => backlog.requests === 0 && backlog.responses === 0);
}

describe('unread responses', () => {
  it('make large reads of their connection fail, but not its renewals or other connections', async () => {
    const served = await limited();
    const session = sessionAt(served);
    const outcomes = await Promise.all(Array.from({ length: 40 }, () => call(session, 'list')));
    expect(outcomes.filter((each) => each === 'sent')).toHaveLength(6);
    expect(new Set(outcomes)).toEqual(new Set(['sent', 'OVERLOADED not-done']));
    for (const type of ['renew', 'release', 'acquire'] as const) expect(await call(session, type)).toBe('sent');
    await expectServed(served);
    session.destroy();
    await untilEmpty(served);
  });

  it('of many connections are bounded, and the connection that stalled first is closed', async () => {
    const served = await limited();
    const sessions = Array.from({ length: 25 }, () => sessionAt(served));
    for (const session of sessions) expect(await call(session, 'list')).toBe('sent');
    expect(await call(sessions[24] ?? expect.fail(), 'list')).toBe('OVERLOADED not-done');
    expect(served.server.backlog.responses).toBeLessThanOrEqual(LIMITS.nodeHard);
    await until('the first connection to close', () => sessions[0]?.destroyed === true);
    await expectServed(served);
    expect(sessions[24]?.destroyed).toBe(false);
  });

  it.each(['http', 'https'])('that are small close their %s connection at the hard limit', async (scheme) => {
    const tls = scheme === 'https' ? tlsOf('client', { ...writeCertificateFiles(NODE), caFile: '' }).client : undefined;
    const served = await serve(LARGE, undefined, undefined, tls, { limits: { ...LIMITS, connectionHard: MIB } });
    const session = sessionAt(served, 0, scheme);
    for (let count = 0; count < 400; count++)
      open(session, METHODS.acquire.path).end(framed(encodeCall(CALLS.acquire)));
    await until('the connection to close', () => session.destroyed);
    await untilEmpty(served);
    expect(await call(sessionAt(served, MIB, scheme), 'get')).toBe('sent');
  });

  it('of a pipeline fail single operations, and the stream continues', async () => {
    const served = await limited();
    const session = sessionAt(served);
    const stream = open(session, PIPELINE_METHOD.path);
    const batch = new RequestBatch();
    for (let id = 1; id <= 100; id++) batch.add(id, 60_000, renewOf(`lost/${id}`));
    batch.add(101, 60_000, renewOf('live'));
    stream.end(framed(batch.finish()));
    await until('all responses', () => served.events.length === 101 && served.calls.size === 0);
    expect(served.server.backlog.responses).toBeGreaterThan(MIB);
    expect(served.server.backlog.responses).toBeLessThan(1.5 * MIB);

    session.settings({ initialWindowSize: MIB });
    let bytes = Buffer.concat((await stream.toArray()) as Buffer[]);
    const outcomes: string[] = [];
    for (; bytes.length > 0; bytes = bytes.subarray(5 + bytes.readUInt32BE(1))) {
      for (const result of readResults(bytes.subarray(5, 5 + bytes.readUInt32BE(1))).results) {
        outcomes[result.id - 1] = result.type === 'answer' ? 'sent' : result.failure.reason;
      }
    }
    expect([outcomes[0], outcomes[99], outcomes[100]]).toEqual(['sent', 'OVERLOADED', 'sent']);
    await untilEmpty(served);
  });

  it('end further watches of their connection with a retryable error', async () => {
    const served = await limited();
    const session = sessionAt(served);
    const request = framed(WATCH_METHOD.requestSerialize({ prefix: '', startRevision: TOKEN }));
    const outcomes = Array.from({ length: 30 }, () => outcomeOf(open(session, WATCH_METHOD.path).end(request)));
    await until('all watches', () => served.watches.size === 30);
    const event = { type: 'granted', revision: TOKEN, lease: BIG_LEASE } as const;
    const update = { type: 'events', events: Array<typeof event>(50).fill(event) } as const;
    for (let id = 1; id <= 30; id++) served.watches.perform({ type: 'watchUpdate', id, header: HEADER, update });
    expect(new Set(await Promise.all(outcomes))).toEqual(new Set(['sent', 'OVERLOADED not-done']));
    await until('the ended watches to close', () => served.watches.size === 6);
  });

  it('of reflection close their connection at the hard limit', async () => {
    const served = await limited();
    const session = sessionAt(served);
    const symbol = Buffer.from('fencepost.v1.LeaseService');
    const question = framed(Buffer.concat([Buffer.of(0x22, symbol.length), symbol]));
    for (let count = 0; count < 200; count++) open(session, REFLECTION).write(Buffer.concat(Array(20).fill(question)));
    await until('the connection to close', () => session.destroyed);
    await untilEmpty(served);
    await expectServed(served);
  });
});

describe('unfinished requests', () => {
  const HALF = framed(Buffer.alloc(KIB), 400 * KIB);

  it('make further large requests of their connection fail, but not small ones', async () => {
    const served = await limited();
    const session = sessionAt(served, MIB);
    for (let count = 0; count < 3; count++) open(session, METHODS.renew.path).write(HALF);
    await until('three pending requests', () => served.server.backlog.requests > MIB);
    const leases = Array(1_000).fill({ domain: 'd'.repeat(255), token: TOKEN }) as [];
    const rejected = open(session, METHODS.renew.path).end(framed(encodeCall({ type: 'renew', leases })));
    expect(await outcomeOf(rejected)).toBe('OVERLOADED not-done');
    expect(served.events).toEqual([]);
    expect(await call(session, 'renew')).toBe('sent');
    session.destroy();
    await untilEmpty(served);
  });

  it('of pipelines close their connection at the hard limit', async () => {
    const served = await limited();
    const session = sessionAt(served);
    for (let count = 0; count < 10; count++) open(session, PIPELINE_METHOD.path).write(HALF);
    await until('the connection to close', () => session.destroyed);
    await expectServed(served);
  });

  it('without any bytes close the connection that has the most open calls', async () => {
    const served = await limited(SILENT);
    const modest = sessionAt(served);
    open(modest, METHODS.get.path).end(framed(encodeCall(CALLS.get)));
    await until('the modest call', () => served.calls.size === 1);
    const greedy = sessionAt(served);
    for (let count = 0; count < LIMITS.nodeCalls; count++) open(greedy, METHODS.get.path);
    await until('the connection to close', () => greedy.destroyed);
    expect([modest.destroyed, served.calls.size]).toEqual([false, 1]);
  });
});

it('finished calls leave no backlog, whatever their method', async () => {
  const served = await limited(LARGE, { ...LIMITS, nodeCalls: 10 });
  const session = sessionAt(served, MIB);
  for (let round = 0; round < 15; round++) {
    for (const path of [METHODS.list.path, PIPELINE_METHOD.path, REFLECTION, '/no.Such/Method']) {
      const stream = open(session, path).end(framed(encodeCall(CALLS.list)));
      await once(stream.resume(), 'close');
    }
  }
  await untilEmpty(served);
  expect(session.destroyed).toBe(false);
});

it('200 concurrent large pages fail only with OVERLOADED under the default limits, and leave no backlog', async () => {
  const served = await limited(LARGE, BACKLOG_LIMITS);
  const client = clientOf(served.address);
  const ends = await Promise.all(Array.from({ length: 200 }, () => sendCall(client, CALLS.list)));
  const errors = ends.flatMap((end) => ('error' in end ? end.error.metadata.get('fencepost-reason').join() : []));
  expect(errors.filter((reason) => reason !== 'OVERLOADED')).toEqual([]);
  await untilEmpty(served);
});

describe('a full client port', () => {
  it.each(['http', 'https'])('over %s evicts connections that never finish their handshake', async (scheme) => {
    const tls = scheme === 'https' ? tlsOf('client', { ...writeCertificateFiles(NODE), caFile: '' }).client : undefined;
    const pool = poolOf('client', 8, () => 0);
    const served = await serve(ANSWERING, undefined, undefined, tls, { pool });
    const holder = sessionAt(served, MIB, scheme);
    expect(await call(holder, 'renew')).toBe('sent');
    const leaked = Array.from({ length: 40 }, () => connectTcp(served.port, '127.0.0.1').on('error', () => undefined));
    for (const socket of leaked) atEnd(() => void socket.resume().destroy());
    await until('the evictions', () => leaked.filter((socket) => socket.resume().closed).length === 33);
    expect(pool.size).toBe(8);
    expect(await call(holder, 'renew')).toBe('sent');
    expect(await call(sessionAt(served, MIB, scheme), 'renew')).toBe('sent');
  });

  it('evicts a leaked connection with an idle pipeline, and keeps one whose pipeline is in use', async () => {
    let nowMs = 0;
    const served = await serve(ANSWERING, undefined, undefined, undefined, { pool: poolOf('client', 2, () => nowMs) });
    const renew = async (stream: ClientHttp2Stream): Promise<void> => {
      const batch = new RequestBatch();
      batch.add(1, 60_000, renewOf('a'));
      stream.write(framed(batch.finish()));
      await once(stream, 'data');
    };
    const holder = open(sessionAt(served, MIB), PIPELINE_METHOD.path);
    await renew(holder);
    const leaked = sessionAt(served, MIB);
    await renew(open(leaked, PIPELINE_METHOD.path));
    expect(await sendCall(clientOf(served.address), CALLS.get)).toMatchObject({ error: { code: 14 } });
    nowMs = 30_000;
    await renew(holder);
    await expectServed(served);
    await until('the leaked connection to close', () => leaked.destroyed);
    await renew(holder);
  });
});

it('message boundaries are found wherever the chunks end', () => {
  const bytes = Buffer.concat([0, 300, 0, 1].map((length) => framed(Buffer.alloc(length, 7))));
  for (const size of [1, 2, 3, 5, 7, 304, bytes.length]) {
    const seen: (number | 'end')[] = [];
    const frames = new MessageFrames(
      (length) => seen.push(length),
      () => seen.push('end'),
    );
    for (let at = 0; at < bytes.length; at += size) frames.write(bytes.subarray(at, at + size));
    expect(seen).toEqual([0, 'end', 300, 'end', 0, 'end', 1, 'end']);
  }
});
