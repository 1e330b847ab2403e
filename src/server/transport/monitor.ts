/**
 * Both sides of `MonitorService`, with which a member reads another's status, state hash and history. The calls are
 * rare, so each has its own short-lived connection and never delays Raft messages.
 */
import * as grpc from '@grpc/grpc-js';
import type { GetStatusAnswer } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import type { HashStateRequest, HashStateResponse, ReportDivergenceRequest } from '../../base/generated/internal.js';
import type { GetHistoryAnswer, GetHistoryCall } from '../../base/history.js';
import { handshakeProblemIn, systemErrorIn } from '../../wire/grpc-internals/status-text.js';
import type { CommittedMembers } from '../../core/raft/replacement.js';
import type { MemberAddress } from '../../core/raft/types.js';
import type { Hello } from '../../core/replica/types.js';
import { decode, decodeInternal, encode } from '../../wire/codec/message.js';
import * as proto from '../../wire/generated/internal.js';
import { GetHistoryRequest, GetHistoryResponse, GetStatusResponse } from '../../wire/generated/v1.js';
import { METHOD_OF } from '../../wire/public/methods.js';
import { parseHistory } from '../../wire/public/request-parse.js';
import { readHistory, readStatus } from '../../wire/public/response-decode.js';
import type { UnaryMethod } from './channel.js';
import { helloProblem } from './handshake.js';
import type { Platform, Status } from './platform.js';

/** The time that a member gets to report its status, including the time to connect. */
export const MEMBER_STATUS_MS = 2_000;
/** No client waits for a block of history, so a busy member may take longer. */
const HISTORY_BLOCK_MS = 10_000;
/** A hash of millions of leases takes minutes. The connection's keepalive detects a dead member much earlier. */
const HASH_MS = 3_600_000;

/** A member's report about itself. */
export interface MemberReport {
  readonly status: GetStatusAnswer;
  /** The member's software version. */
  readonly version: string;
  /** Names the member's hash function. Only hashes of equal schemes can be compared. */
  readonly hashScheme: string;
  readonly committed?: CommittedMembers | undefined;
}

/** Asks for the hash of the state after the entry at a Raft index. */
type HashRequest = Omit<HashStateRequest, 'hello'>;

/** The hash of a member's state. */
export type StateHash = Omit<HashStateResponse, 'hello'>;

/** The members' hashes at one index. */
export type ComparedHashes = Omit<ReportDivergenceRequest, 'hello'>;

/** A message with its sender's identity. */
export type Identified<T> = T & { readonly hello: Hello };

/** Reports this node's status and state hash. */
export interface MemberReporter {
  status(): MemberReport;
  /** Rejects with the reason if this node cannot hash the requested state. */
  hash(request: HashRequest): Promise<StateHash>;
  /** Reads one stretch of this node's own history, which ends before the revision `floor`. */
  history(call: GetHistoryCall, floor: number): Promise<GetHistoryAnswer>;
  /** Returns the newest block of this node's own history that begins before `revision`. */
  historyBlock(revision: number): Promise<Uint8Array | undefined>;
  /** Retires this member. Throws the reason if the hashes do not prove that it has diverged. */
  diverged(compared: ComparedHashes): void;
}

/** Asks other members. Each method rejects with the reason for the operator. */
export interface PeerMonitor {
  status(peer: MemberAddress): Promise<Identified<MemberReport>>;
  hash(peer: MemberAddress, request: HashRequest): Promise<Identified<StateHash>>;
  history(peer: MemberAddress, call: GetHistoryCall, floor: number): Promise<GetHistoryAnswer>;
  historyBlock(peer: MemberAddress, revision: number): Promise<Uint8Array | undefined>;
  reportDivergence(peer: MemberAddress, compared: ComparedHashes): Promise<void>;
}

/** Checks a caller's hello and returns this node's. Throws the reason if the caller is rejected. */
type Greet = (caller: Hello) => Hello;

/** Returns the response to a GetMemberStatus request. Throws if the request is malformed or rejected. */
export function respondWithStatus(reporter: MemberReporter, request: Uint8Array, greet: Greet): Uint8Array {
  const hello = greet(decodeInternal(proto.GetMemberStatusRequest, request, 'member status request').hello);
  const { status: answer, version, hashScheme, committed } = reporter.status();
  const status = METHOD_OF.getStatus.responseSerialize({ header: undefined, answer, version });
  return encode(proto.GetMemberStatusResponse, { hello, status, hashScheme, committed });
}

/** Resolves with the response to a HashState request. Rejects if the request is malformed or cannot be served. */
export async function respondWithHash(
  reporter: MemberReporter,
  request: Uint8Array,
  greet: Greet,
): Promise<Uint8Array> {
  const { hello, ...wanted } = decodeInternal(proto.HashStateRequest, request, 'state hash request');
  const self = greet(hello);
  return encode(proto.HashStateResponse, { hello: self, ...(await reporter.hash(wanted)) });
}

/** Resolves with the response to a ReadHistory request. Rejects if the request is malformed or cannot be served. */
export async function respondWithHistory(
  reporter: MemberReporter,
  request: Uint8Array,
  greet: Greet,
): Promise<Uint8Array> {
  const { hello, query, floor } = decodeInternal(proto.ReadHistoryRequest, request, 'history request');
  const self = greet(hello);
  const problems: string[] = [];
  const call = parseHistory(decode(GetHistoryRequest, query), problems);
  if (problems.length > 0) throw new Error(problems.join('; '));
  const page = encode(GetHistoryResponse, await reporter.history(call, floor));
  return encode(proto.ReadHistoryResponse, { hello: self, page });
}

/** Resolves with the response to a ReadHistoryBlock request. Rejects if the request is malformed or cannot be served. */
export async function respondWithHistoryBlock(
  reporter: MemberReporter,
  request: Uint8Array,
  greet: Greet,
): Promise<Uint8Array> {
  const { hello, revision } = decodeInternal(proto.ReadHistoryBlockRequest, request, 'history block request');
  const self = greet(hello);
  const block = (await reporter.historyBlock(revision)) ?? new Uint8Array();
  return encode(proto.ReadHistoryBlockResponse, { hello: self, block });
}

/** Returns the response to a ReportDivergence request. Throws if the request is malformed or rejected. */
export function respondToDivergence(reporter: MemberReporter, request: Uint8Array, greet: Greet): Uint8Array {
  const { hello, ...compared } = decodeInternal(proto.ReportDivergenceRequest, request, 'divergence report');
  const self = greet(hello);
  reporter.diverged(compared);
  return encode(proto.ReportDivergenceResponse, { hello: self });
}

/** The {@link PeerMonitor} of the gRPC transport. */
export class MonitorClient implements PeerMonitor {
  readonly #self: () => Hello | undefined;
  readonly #platform: Platform;
  readonly #cancels = new Set<() => void>();
  #closed = false;

  /** `self` returns this node's hello once the transport is activated. */
  constructor(self: () => Hello | undefined, platform: Platform) {
    this.#self = self;
    this.#platform = platform;
  }

  async status(peer: MemberAddress): Promise<Identified<MemberReport>> {
    const { hello, status, hashScheme, committed } = await this.#ask(
      peer,
      'memberStatus',
      MEMBER_STATUS_MS,
      (self) => encode(proto.GetMemberStatusRequest, { hello: self }),
      (bytes) => decodeInternal(proto.GetMemberStatusResponse, bytes, 'member status response'),
    );
    const { answer, version } = readStatus(decode(GetStatusResponse, status));
    return { hello, status: answer, version, hashScheme, committed };
  }

  hash(peer: MemberAddress, request: HashRequest): Promise<Identified<StateHash>> {
    return this.#ask(
      peer,
      'hashState',
      HASH_MS,
      (self) => encode(proto.HashStateRequest, { hello: self, ...request }),
      (bytes) => decodeInternal(proto.HashStateResponse, bytes, 'state hash response'),
    );
  }

  async history(peer: MemberAddress, call: GetHistoryCall, floor: number): Promise<GetHistoryAnswer> {
    const { page } = await this.#ask(
      peer,
      'readHistory',
      MEMBER_STATUS_MS,
      (self) => encode(proto.ReadHistoryRequest, { hello: self, query: encode(GetHistoryRequest, call), floor }),
      (bytes) => decodeInternal(proto.ReadHistoryResponse, bytes, 'history response'),
    );
    return readHistory(decode(GetHistoryResponse, page));
  }

  async historyBlock(peer: MemberAddress, revision: number): Promise<Uint8Array | undefined> {
    const { block } = await this.#ask(
      peer,
      'readHistoryBlock',
      HISTORY_BLOCK_MS,
      (self) => encode(proto.ReadHistoryBlockRequest, { hello: self, revision }),
      (bytes) => decodeInternal(proto.ReadHistoryBlockResponse, bytes, 'history block response'),
    );
    return block.length === 0 ? undefined : block;
  }

  async reportDivergence(peer: MemberAddress, compared: ComparedHashes): Promise<void> {
    await this.#ask(
      peer,
      'reportDivergence',
      MEMBER_STATUS_MS,
      (self) => encode(proto.ReportDivergenceRequest, { hello: self, ...compared }),
      (bytes) => decodeInternal(proto.ReportDivergenceResponse, bytes, 'divergence response'),
    );
  }

  /** Cancels the calls in flight, and rejects all later ones. */
  close(): void {
    this.#closed = true;
    for (const cancel of this.#cancels) cancel();
  }

  async #ask<T extends { readonly hello: Hello }>(
    peer: MemberAddress,
    method: UnaryMethod,
    timeoutMs: number,
    requestOf: (self: Hello) => Buffer,
    readResponse: (bytes: Uint8Array) => T,
  ): Promise<T> {
    if (this.#closed) throw new Error('the asking node is stopping');
    if (peer.peerAddress === '') throw new Error('its peer address is unknown');
    const self = this.#self();
    assert(self !== undefined, 'the transport asked a member before it was activated');
    const response = readResponse(await this.#send(peer, method, requestOf(self), timeoutMs));
    const problem = helloProblem(self, response.hello, peer.node);
    if (problem !== undefined) throw new Error(problem);
    return response;
  }

  #send(peer: MemberAddress, method: UnaryMethod, request: Buffer, timeoutMs: number): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const cancel = this.#platform.call({ peer, method, bytes: request, timeoutMs }, (error, bytes) => {
        this.#cancels.delete(cancel);
        if (error === null) resolve(bytes ?? Buffer.alloc(0));
        else reject(errorOf(error, timeoutMs));
      });
      this.#cancels.add(cancel);
    });
  }
}

function errorOf({ code, details }: Status, timeoutMs: number): Error {
  if (code === grpc.status.DEADLINE_EXCEEDED) return new Error(`no response within ${timeoutMs} ms`);
  const systemError = code === grpc.status.UNAVAILABLE ? systemErrorIn(details) : undefined;
  return new Error(handshakeProblemIn(details)?.why ?? systemError ?? details);
}
