/** Every RPC, for every role, on every path, with bearer tokens and with certificates. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { ConnectError } from '@connectrpc/connect';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Call } from '../../../../src/base/api.js';
import type { Domain, NodeId, RequestId } from '../../../../src/base/ids.js';
import { type Revision, ZERO_REVISION } from '../../../../src/base/revision.js';
import { downloadBackup } from '../../../../src/client/backup.js';
import type { FencepostError } from '../../../../src/client/errors.js';
import { withBearer } from '../../../../src/client/rpc/bearer.js';
import type { Channel, Reply } from '../../../../src/client/rpc/channel.js';
import { openPipelineChannel } from '../../../../src/client/rpc/pipeline-channel.js';
import { PLAIN, type Security, securityOf } from '../../../../src/client/rpc/tls.js';
import { openGrpcChannel } from '../../../../src/client/rpc/unary-channel.js';
import { grpcWatches } from '../../../../src/client/watch/grpc.js';
import { newBearerToken } from '../../../../src/server/credentials/access/new-token.js';
import { PIPELINE_CALLS } from '../../../../src/wire/public/pipeline.js';
import { connectCall, type ConnectOptions, connectWatch, JSON_TYPE, post, STATUS } from '../../api/http/kit.js';
import { TEST_CA } from '../../../support/certificates.js';
import { CALLS } from '../../api/kit.js';
import { type AccessCluster, startCluster } from './kit.js';

const ROLES = {
  operator: { operator: true },
  holder: { holder: ['other/', 'orders/'] },
  reader: { reader: ['orders/'] },
  elsewhere: { holder: ['orders/us/', 'billing/'], reader: ['order'] },
  backup: { backup: true },
  roleless: {},
};
type Name = keyof typeof ROLES | 'unlisted';
const NAMES = [...Object.keys(ROLES), 'unlisted'] as Name[];

const OPERATORS: readonly Name[] = ['operator'];
const HOLDERS: readonly Name[] = [...OPERATORS, 'holder'];
const READERS: readonly Name[] = [...HOLDERS, 'reader'];

const domain = 'orders/eu' as Domain;
const lease = { domain: 'orders/eu#1' as Domain, token: 1 as Revision };
const freshness = 'linearizable';

/** Each call, who may make it, and the result that they get. The type demands a row for every call. */
const MATRIX: {
  readonly [T in Exclude<Call['type'], 'lifeline'>]: readonly [Extract<Call, { type: T }>, readonly Name[], string?];
} = {
  acquire: [{ ...CALLS.acquire, waitMs: 0, seenRevision: ZERO_REVISION }, HOLDERS],
  renew: [{ type: 'renew', leases: [lease] }, HOLDERS],
  release: [{ type: 'release', lease }, HOLDERS],
  withdraw: [CALLS.withdraw, HOLDERS],
  verify: [{ type: 'verify', lease, freshness }, READERS],
  get: [{ type: 'get', domain, freshness }, READERS],
  list: [{ type: 'list', prefix: 'orders/', pageSize: 1, after: '', freshness }, READERS],
  getStatus: [CALLS.getStatus, [...READERS, 'elsewhere']],
  getStateHash: [CALLS.getStateHash, OPERATORS],
  forceRelease: [{ type: 'forceRelease', ...lease, note: 'stuck' }, OPERATORS],
  transferLeadership: [{ type: 'transferLeadership', to: 'n1' as NodeId }, OPERATORS],
  changeLimits: [{ type: 'changeLimits', change: { queueLimit: 7 } }, OPERATORS],
  changeSemaphore: [{ type: 'changeSemaphore', name: domain, action: 'grow', slots: 3 }, OPERATORS],
  getHistory: [CALLS.getHistory, READERS],
  listSemaphores: [{ type: 'listSemaphores', prefix: 'orders/', after: '' }, READERS],
  changeSchedule: [CALLS.changeSchedule, OPERATORS],
  listSchedules: [{ type: 'listSchedules', prefix: 'orders/', after: '' }, READERS],
  changeMembers: [
    { type: 'changeMembers', change: { type: 'promote', node: 'n9' as NodeId }, force: false },
    OPERATORS,
    'UNKNOWN_MEMBER',
  ],
};
const ROWS = Object.values(MATRIX);

const TOKENS = new Map(NAMES.map((name) => [name, newBearerToken()]));
const BAD_TOKEN = newBearerToken().token;

function resultOf(reply: Reply | { readonly type: 'ended' }): string {
  if (reply.type === 'failure') return reply.failure.reason;
  return reply.type === 'answer' ? 'allowed' : JSON.stringify(reply);
}

function send(channel: Channel, call: Call): Promise<string> {
  const fresh = 'requestId' in call ? { ...call, requestId: randomUUID() as RequestId } : call;
  return new Promise<Reply>((resolve) => channel.send(fresh, 20_000, resolve)).then(resultOf);
}

function watch(address: string, security: Security, prefix: string): Promise<string> {
  return new Promise((resolve) => {
    const opened = grpcWatches(security)(
      address,
      { prefix, startRevision: ZERO_REVISION },
      {
        message: () => {
          opened.close();
          resolve('allowed');
        },
        end: (end) => {
          resolve(resultOf(end));
        },
      },
    );
  });
}

async function save(address: string, security: Security): Promise<string> {
  const download = { security, timeoutMs: 20_000, local: false, signal: new AbortController().signal };
  let bytes = 0;
  try {
    for await (const { data } of downloadBackup(address, download)) bytes += data.length;
  } catch (error) {
    return bytes === 0 ? (error as FencepostError).code : 'sent data before its error';
  }
  return 'allowed';
}

describe.each(['tokens', 'certificates'])('with %s', (kind) => {
  const tls = kind === 'certificates';
  const entryOf = (name: Name): object =>
    tls ? { subject: `CN=${name}` } : { name, tokenHashes: [TOKENS.get(name)?.hash] };
  let cluster: AccessCluster;

  beforeAll(async () => {
    const principals = Object.entries(ROLES).map(([name, roles]) => ({ ...entryOf(name as Name), ...roles }));
    // The third node has an outdated file that allows everything, and must enforce the cluster's rules all the same.
    const outdated = NAMES.map((name) => ({ ...entryOf(name), operator: true }));
    cluster = await startCluster(principals, outdated, tls);
    return () => cluster.stop();
  });

  const channels: Channel[] = [];
  afterAll(() => {
    for (const channel of channels) channel.close();
  });

  const securityFor = async (name: Name): Promise<Security> =>
    tls ? securityOf(await cluster.certificate(name)) : withBearer(PLAIN, () => TOKENS.get(name)?.token ?? '');

  /** Makes every call that the node must check on each transport. Returns the results and the expected ones. */
  async function callAll(node: 'leader' | 'follower' | 'other', security: Security, name: Name, denial: string) {
    const { address } = cluster[node];
    const unary = openGrpcChannel(address, security);
    const pipeline = openPipelineChannel(address, security);
    channels.push(unary, pipeline);
    const got: Record<string, string> = {};
    const expected: Record<string, string> = {};
    const note = async (path: string, result: Promise<string>, who: readonly Name[], ok = 'allowed'): Promise<void> => {
      got[path] = await result;
      expected[path] = who.includes(name) ? ok : denial;
    };
    for (const [call, who, ok] of ROWS) {
      await note(`unary ${call.type}`, send(unary, call), who, ok);
      if (PIPELINE_CALLS.some((type) => type === call.type))
        await note(`pipelined ${call.type}`, send(pipeline, call), who, ok);
      if ('freshness' in call) await note(`local ${call.type}`, send(unary, { ...call, freshness: 'local' }), who, ok);
    }
    await note('backup', save(address, security), [...OPERATORS, 'backup']);
    const [list] = MATRIX.list;
    const mixed: Call = { type: 'renew', leases: [lease, { ...lease, domain: 'billing/a' as Domain }] };
    await note('unary mixed renewal', send(unary, mixed), OPERATORS);
    await note('pipelined mixed renewal', send(pipeline, mixed), OPERATORS);
    for (const [prefix, who] of [
      ['', OPERATORS],
      ['orders', OPERATORS],
      ['orders/', READERS],
      ['orders/eu#', READERS],
    ] as const) {
      await note(`list of "${prefix}"`, send(unary, { ...list, prefix }), who);
      await note(`watch of "${prefix}"`, watch(address, security, prefix), who);
      const history = { ...CALLS.getHistory, domain: '', prefix };
      await note(`history of "${prefix}"`, send(unary, history), who);
    }
    const schedule = { type: 'listSchedules', prefix: 'orders', after: '', exact: true } as const;
    await note('schedule of "orders"', send(unary, schedule), OPERATORS);
    await note('schedule of a domain', send(unary, { ...schedule, prefix: domain }), READERS);
    return { got, expected };
  }

  describe.each(['follower', 'leader', 'other'] as const)('through the %s node', (node) => {
    it.each(NAMES)('%s may do exactly what its roles allow', async (name) => {
      const unknownToken = name === 'unlisted' && !tls;
      const denial = unknownToken ? 'UNAUTHENTICATED' : 'PERMISSION_DENIED';
      const { got, expected } = await callAll(node, await securityFor(name), name, denial);
      expect(got).toEqual(expected);
    });

    it(
      tls ? 'a bad token does not fall back to the certificate' : 'a client without a token may do nothing',
      async () => {
        const security = tls ? withBearer(await securityFor('operator'), () => BAD_TOKEN) : PLAIN;
        const { got, expected } = await callAll(node, security, 'unlisted', 'UNAUTHENTICATED');
        expect(got).toEqual(expected);
      },
    );
  });

  it.each([...NAMES, undefined])('%s has the same roles on the API port', async (name) => {
    const url = `${tls ? 'https' : 'http'}://${cluster.follower.config.apiAddress}`;
    const files = tls ? await cluster.certificate(name ?? 'operator') : undefined;
    const token = name === undefined ? BAD_TOKEN : tls ? undefined : TOKENS.get(name)?.token;
    const options: ConnectOptions = {
      headers: token === undefined ? {} : { authorization: `Bearer ${token}` },
      ...(files && {
        tls: { ca: readFileSync(files.caFile), cert: readFileSync(files.certFile), key: readFileSync(files.keyFile) },
      }),
    };
    const denial = name === undefined || (name === 'unlisted' && !tls) ? 'UNAUTHENTICATED' : 'PERMISSION_DENIED';
    const reasonOf = (result: Promise<unknown>): Promise<string | null> =>
      result.then(
        () => 'allowed',
        (error: unknown) => ConnectError.from(error).metadata.get('fencepost-reason'),
      );
    const expected = (who: readonly (Name | undefined)[], ok = 'allowed'): string => (who.includes(name) ? ok : denial);
    for (const [call, who, ok] of ROWS) {
      const fresh = 'requestId' in call ? { ...call, requestId: randomUUID() as RequestId } : call;
      expect(await reasonOf(connectCall(url, fresh, options)), call.type).toBe(expected(who, ok));
    }
    const stop = new AbortController();
    const messages = connectWatch(
      url,
      { prefix: 'orders/', startRevision: ZERO_REVISION },
      { ...options, signal: stop.signal },
    );
    expect(await reasonOf(messages.next())).toBe(expected(READERS));
    stop.abort();
    // The deadline ends an admitted lifeline at once.
    const headers = { ...JSON_TYPE, ...options.headers, 'connect-timeout-ms': '60000' };
    const lifeline = { id: randomUUID(), number: 1, route: 'r' };
    const reply = await post(`${url}/fencepost.v1.LeaseService/Lifeline`, lifeline, headers, options.tls);
    expect(reply.headers['fencepost-reason']).toBe(expected([...HOLDERS, 'elsewhere'], 'INVALID_REQUEST'));
  });

  if (tls)
    it('the API port admits no client without a certificate', async () => {
      const url = `https://${cluster.follower.config.apiAddress}${STATUS}`;
      await expect(post(url, {}, JSON_TYPE, { ca: TEST_CA.cert })).rejects.toThrow(
        /certificate required|ECONNRESET|hang up|EPIPE/,
      );
    });

  it('the denials are audited and counted, and no line has a token', async () => {
    const { leader, follower, other } = cluster;
    const principal = tls ? 'CN=reader' : 'token:reader';
    const denied = { level: 'audit', message: 'access denied', reason: 'PERMISSION_DENIED', principal };
    const why = `${principal} lacks the holder role for "orders/eu"`;
    expect(follower.lines).toContainEqual(
      expect.objectContaining({ ...denied, call: 'acquire', from: '127.0.0.1', why }),
    );
    expect(JSON.stringify([leader.lines, follower.lines, other.lines])).not.toContain('fpbt_');
    const metrics = await (await fetch(`http://${leader.config.httpAddress}/metrics`)).text();
    expect(metrics).toMatch(/^fencepost_access_denials_total\{reason="PERMISSION_DENIED"\} [1-9]/m);
    expect(metrics).toMatch(/^fencepost_access_reload_failing 0/m);
  });
});
