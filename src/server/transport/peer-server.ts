import type { PeerCertificate } from 'node:tls';
import * as grpc from '@grpc/grpc-js';
import { NOT_JOINED } from '../../base/handshake.js';
import type { BootId, NodeId } from '../../base/ids.js';
import type { FormRequest, FormResponse, Hello } from '../../core/replica/types.js';
import { helloFrame } from '../../wire/peer/frames.js';
import { decodeFormRequest, encodeFormResponse, encodeHello } from '../../wire/peer/hello.js';
import { EMPTY_FRAME, type IncomingKind, type Log, type UnaryMethod } from './channel.js';
import { helloProblem, secondBootProblem } from './handshake.js';
import { Incoming, type IncomingOwner, type StreamHandler } from './incoming.js';
import {
  type MemberReporter,
  respondToDivergence,
  respondWithHash,
  respondWithHistory,
  respondWithHistoryBlock,
  respondWithStatus,
} from './monitor.js';
import { nameProblem } from './peer-tls.js';
import type { Listener, PeerService, Platform, ServerStream } from './platform.js';

/** The interval and the number of checks for an older process's reply to a liveness challenge. */
const CHALLENGE_STEP_MS = 50;
const CHALLENGE_STEPS = 10;
/** The number of nodes whose last rejection is remembered, so that it is logged once and not on every retry. */
const MAX_REPORTED = 64;
const MONITOR_METHODS = {
  memberStatus: respondWithStatus,
  hashState: respondWithHash,
  readHistory: respondWithHistory,
  readHistoryBlock: respondWithHistoryBlock,
  reportDivergence: respondToDivergence,
} as const;

/** The settings and callbacks of a {@link PeerServer}. */
export interface PeerServerOptions {
  /** Creates the handler of an admitted stream. Called before this node's hello is sent. */
  readonly admitted: (incoming: Incoming, hello: Hello) => StreamHandler;
  /** Handles a bootstrap request. A rejection reaches the caller as FAILED_PRECONDITION with the error's message. */
  readonly onForm: (request: FormRequest) => Promise<FormResponse>;
  /** See the same option of the transport. */
  readonly onStranger?: ((hello: Hello | undefined) => void) | undefined;
  /** Whether `caller` should displace `admitted`, a connected process with the same node id. */
  readonly outranks: (caller: Hello, admitted: Hello) => boolean;
  readonly reporter: MemberReporter;
  readonly log: Log;
}

/** Accepts streams from other nodes, validates each hello, and keeps one stream of each kind per node. */
export class PeerServer implements IncomingOwner, PeerService {
  readonly #options: PeerServerOptions;
  readonly #platform: Platform;
  readonly #listener: Listener;
  /** Only an admitted stream protects its connection from eviction. Each function ends that protection. */
  readonly #protected = new Map<Incoming, () => void>();
  readonly #streams = new Set<Incoming>();
  /** Each function cancels the timer of a challenge. */
  readonly #challenges = new Set<() => void>();
  readonly #reported = new Map<NodeId, string>();
  #self: Hello | undefined;
  #closing = false;

  constructor(platform: Platform, options: PeerServerOptions) {
    this.#options = options;
    this.#platform = platform;
    this.#listener = platform.createListener(this);
  }

  /** Starts listening and resolves to the port. Rejects with an Error that names the address. */
  listen(): Promise<number> {
    return this.#listener.listen();
  }

  /** Starts admitting streams, with `self` as this node's hello. */
  activate(self: Hello): void {
    this.#self = self;
  }

  /** Ends every stream with UNAVAILABLE, waits a moment for connections to close, then closes them by force. */
  async close(): Promise<void> {
    this.#closing = true;
    for (const cancel of this.#challenges) cancel();
    this.#challenges.clear();
    for (const incoming of this.#streams) incoming.reject(grpc.status.UNAVAILABLE, 'this node is stopping');
    await this.#listener.close();
  }

  accept(kind: IncomingKind, stream: ServerStream): void {
    this.#streams.add(new Incoming(this.#platform, kind, stream, this));
  }

  async respond(method: UnaryMethod, request: Buffer, certificate: PeerCertificate | undefined): Promise<Uint8Array> {
    if (method === 'form') return await this.#form(request, certificate);
    return await MONITOR_METHODS[method](this.#options.reporter, request, (hello) => this.#greet(certificate, hello));
  }

  distrusted(): void {
    if (this.#self === undefined) this.#options.onStranger?.(undefined);
  }

  onHello(incoming: Incoming, hello: Hello): void {
    const self = this.#self;
    const isStranger = self?.incarnation !== hello.incarnation;
    if (isStranger && this.#identityProblem(incoming.certificate, hello) === undefined)
      this.#options.onStranger?.(hello);
    if (self === undefined || this.#closing) {
      incoming.reject(grpc.status.UNAVAILABLE, this.#closing ? 'this node is stopping' : 'not bootstrapped yet');
      return;
    }
    const problem = this.#identityProblem(incoming.certificate, hello) ?? helloProblem(self, hello);
    if (problem !== undefined) {
      this.#reject(incoming, hello, 'warn', problem);
      return;
    }
    const rivals = this.#rivals(hello);
    if (rivals.some(({ liveHello }) => liveHello !== undefined && !this.#options.outranks(hello, liveHello))) {
      this.#challenge(incoming, hello, rivals);
      return;
    }
    for (const rival of rivals)
      rival.reject(grpc.status.ABORTED, `displaced by the process with the data directory ${hello.directory}`);
    this.#admit(self, incoming, hello);
  }

  closed(incoming: Incoming): void {
    this.#streams.delete(incoming);
    this.#protected.get(incoming)?.();
    this.#protected.delete(incoming);
  }

  onInvalidFrame(incoming: Incoming, reason: string): void {
    const node = incoming.liveHello?.node ?? '';
    this.#options.log('error', 'ended a stream from a peer', {
      node,
      kind: incoming.kind,
      remote: incoming.remote,
      reason,
    });
  }

  async #form(bytes: Buffer, certificate: PeerCertificate | undefined): Promise<Uint8Array> {
    const request = decodeFormRequest(bytes);
    const problem = this.#identityProblem(certificate, request.hello);
    if (problem !== undefined) throw new Error(problem);
    return encodeFormResponse(await this.#options.onForm(request));
  }

  /** Returns this node's hello if the caller passes the checks of a stream's handshake. Throws otherwise. */
  #greet(certificate: PeerCertificate | undefined, hello: Hello): Hello {
    const self = this.#self;
    if (self === undefined) throw new Error(NOT_JOINED);
    const problem = this.#identityProblem(certificate, hello) ?? helloProblem(self, hello);
    if (problem !== undefined) throw new Error(problem);
    return self;
  }

  /** With TLS, the certificate must name the node in the hello. Otherwise one stolen key could vote as a majority. */
  #identityProblem(certificate: PeerCertificate | undefined, hello: Hello): string | undefined {
    return this.#platform.usesTls ? nameProblem(certificate, hello.node) : undefined;
  }

  /** Returns the admitted streams of any other process that claims the same node id. */
  #rivals(hello: Hello): Incoming[] {
    return this.#streamsOf(hello.node, (boot) => boot !== hello.boot);
  }

  #streamsOf(node: NodeId, boot: (boot: BootId) => boolean): Incoming[] {
    return [...this.#streams].filter(({ liveHello }) => liveHello?.node === node && boot(liveHello.boot));
  }

  /**
   * Chooses between two processes that claim one node id, by sending an empty frame on the older process's streams. If
   * that process replies, the new one is rejected. Otherwise the older process or its host has vanished, and the new
   * process replaces it.
   */
  #challenge(incoming: Incoming, hello: Hello, rivals: readonly Incoming[]): void {
    const before = rivals.map((rival) => rival.frames);
    for (const rival of rivals) if (rival.kind !== 'snapshot') rival.write(EMPTY_FRAME, () => undefined);
    let steps = 0;
    const check = (): void => {
      if (incoming.closed) return;
      steps += 1;
      const answered = rivals.find((rival, at) => rival.frames !== before[at])?.liveHello;
      const gone = rivals.every((rival) => rival.closed);
      if (answered === undefined && !gone && steps < CHALLENGE_STEPS) {
        this.#afterChallengeStep(check);
        return;
      }
      if (answered !== undefined) {
        this.#reject(incoming, hello, 'error', secondBootProblem(hello, answered));
        return;
      }
      for (const rival of rivals)
        rival.reject(grpc.status.ABORTED, 'unresponsive, and replaced by a newer process of this node');
      // The checks run again, because a third process may have been admitted in the meantime.
      this.onHello(incoming, hello);
    };
    this.#afterChallengeStep(check);
  }

  #afterChallengeStep(check: () => void): void {
    const cancel = this.#platform.after(CHALLENGE_STEP_MS, () => {
      this.#challenges.delete(cancel);
      check();
    });
    this.#challenges.add(cancel);
  }

  #admit(self: Hello, incoming: Incoming, hello: Hello): void {
    const older = this.#streamsOf(hello.node, (boot) => boot === hello.boot).filter(
      ({ kind }) => kind === incoming.kind,
    );
    for (const each of older) each.reject(grpc.status.ABORTED, 'replaced by a newer stream of this node', true);
    this.#reported.delete(hello.node);
    this.#protected.set(incoming, this.#listener.protect(incoming.remote));
    incoming.admit(helloFrame(encodeHello(self)), this.#options.admitted(incoming, hello));
  }

  #reject(incoming: Incoming, hello: Hello, level: 'warn' | 'error', reason: string): void {
    if (this.#reported.get(hello.node) !== reason) {
      if (this.#reported.size >= MAX_REPORTED) this.#reported.clear();
      this.#reported.set(hello.node, reason);
      this.#options.log(level, 'rejected a peer', { peer: hello.node, remote: incoming.remote, reason });
    }
    incoming.reject(grpc.status.FAILED_PRECONDITION, reason);
  }
}
