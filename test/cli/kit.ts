/** Fixtures for running a command line against a fake cluster. */
import type { Answer, Call, Header, LeaseView } from '../../src/base/api.js';
import type { Domain, Incarnation, NodeId } from '../../src/base/ids.js';
import { type Revision, ZERO_REVISION } from '../../src/base/revision.js';
import type { Cluster } from '../../src/cli/connection/cluster.js';
import type { Io } from '../../src/cli/io.js';
import { runProgram } from '../../src/cli/program.js';
import { errorWith, type FencepostError } from '../../src/client/errors.js';
import type { ResponseTo } from '../../src/client/rpc/open-call.js';
import type { Observation } from '../../src/client/watch/observe.js';

export const TOKEN = '1796000000000041';
export const REQUEST = '01234567-89ab-cdef-0123-456789abcdef';
export const HEADER: Header = {
  cluster: 'local',
  incarnation: 'f'.repeat(32) as Incarnation,
  revision: 1_796_000_000_000_050 as Revision,
  node: 'n2' as NodeId,
  leader: 'n2' as NodeId,
};
export const LEASE: LeaseView = {
  domain: 'orders/eu' as Domain,
  token: Number(TOKEN) as Revision,
  holder: 'worker-a',
  metadata: [['zone', 'b']],
  ttlMs: 15_000,
  grantedAtUnixMs: Date.UTC(2026, 11, 1),
};
export const ENDED = {
  lease: { domain: LEASE.domain, token: LEASE.token },
  reason: 'force_released',
  by: 'ops',
  note: 'stuck',
  currentToken: ZERO_REVISION,
} as const;

export interface Run {
  readonly code: number;
  readonly out: string;
  readonly err: string;
  readonly calls: readonly Call[];
  /** The prefix and start revision of each watch. */
  readonly observed: readonly (readonly [string, bigint | undefined])[];
  readonly connects: readonly (readonly [readonly string[], number])[];
  readonly closed: number;
}

/** Produces the responses of a fake cluster. Their header is {@link HEADER}, unless they have their own. */
export type Replies = (
  call: Call,
  endpoint: string | undefined,
) => (Answer & { readonly header?: Header }) | FencepostError;
export const NOTHING: Replies = () => errorWith('UNREACHABLE', 'nobody there');

/** Responds with `answer` about a domain that is not a semaphore. */
export function withoutSlots(answer: Answer): Replies {
  return (call) => (call.type === 'list' ? { type: 'list', domains: [], next: '' } : answer);
}

/** Produces the events of a watch. */
export type Observed = () => AsyncIterable<Observation>;

/** Runs a command line against a fake cluster whose responses come from `replies`. */
export async function run(
  line: string,
  replies: Replies = NOTHING,
  more: Partial<Io> = {},
  observations: Observed = nothingObserved,
): Promise<Run> {
  const lines = { out: [] as string[], err: [] as string[] };
  const calls: Call[] = [];
  const observed: (readonly [string, bigint | undefined])[] = [];
  const connects: (readonly [readonly string[], number])[] = [];
  let closed = 0;
  const io: Io = {
    out: (text) => lines.out.push(text),
    err: (text) => lines.err.push(text),
    colour: false,
    folder: process.cwd(),
    environment: {},
    connect: (endpoints, timeoutMs): Cluster => {
      connects.push([endpoints, timeoutMs]);
      const answer = <C extends Call>(call: C, endpoint?: string) => {
        calls.push(call);
        const reply = replies(call, endpoint);
        if (reply instanceof Error) return Promise.reject(reply);
        return Promise.resolve({ answer: reply as ResponseTo<C>, header: reply.header ?? HEADER, version: '1.2.3' });
      };
      return {
        endpoints,
        call: (call) => answer(call),
        ask: (endpoint, call) => answer(call, endpoint),
        observe: (prefix, from) => {
          observed.push([prefix, from]);
          return observations();
        },
        close: () => {
          closed++;
        },
      };
    },
    ...more,
  };
  const code = await runProgram(
    line.split(' ').filter((word) => word !== ''),
    io,
  );
  return { code, out: lines.out.join('\n'), err: lines.err.join('\n'), calls, observed, connects, closed };
}

async function* nothingObserved(): AsyncGenerator<Observation> {
  await Promise.resolve();
  throw errorWith('UNREACHABLE', 'nobody there');
  // oxlint-disable-next-line no-unreachable -- Another rule requires a yield in every generator.
  yield { revision: 0n, changes: [] };
}
