/** Tracks the phase of a connection attempt. grpc-js reports all phases as CONNECTING. */
import { ChannelCredentials, type experimental } from '@grpc/grpc-js';

/** The phases, in chronological order. */
const PHASES = ['DNS lookup', 'TCP connect', 'TLS handshake', 'HTTP/2 handshake'] as const;

/** A step of making a connection. */
export type Phase = (typeof PHASES)[number];

/** Returns the most advanced of `phases`, or the first phase if the list is empty. */
export function furthest(phases: readonly Phase[]): Phase {
  return PHASES.findLast((phase) => phases.includes(phase)) ?? 'DNS lookup';
}

/**
 * Credentials that observe the phases, since grpc-js calls its credentials between them. grpc-js makes one connector
 * for each resolved address, calls `waitForReady` before the TCP connect, and calls `connect` after it.
 */
export class PhaseTracker extends ChannelCredentials {
  readonly #inner: ChannelCredentials;
  readonly #phases = new Map<experimental.SecureConnector, Phase>();

  constructor(inner: ChannelCredentials) {
    super();
    this.#inner = inner;
  }

  /** The phase of the address that has come furthest. */
  get phase(): Phase {
    return furthest([...this.#phases.values()]);
  }

  override _isSecure(): boolean {
    return this.#inner._isSecure();
  }

  override _equals(other: ChannelCredentials): boolean {
    return this === other;
  }

  override _createSecureConnector(
    ...parameters: Parameters<ChannelCredentials['_createSecureConnector']>
  ): experimental.SecureConnector {
    const inner = this.#inner._createSecureConnector(...parameters);
    const enter = (phase: Phase): void => {
      if (this.#phases.has(inner)) this.#phases.set(inner, phase);
    };
    this.#phases.set(inner, 'TCP connect');
    return {
      waitForReady: () => {
        enter('TCP connect');
        return inner.waitForReady();
      },
      connect: async (socket) => {
        enter('TLS handshake');
        const secured = await inner.connect(socket);
        enter('HTTP/2 handshake');
        return secured;
      },
      getCallCredentials: () => inner.getCallCredentials(),
      destroy: () => {
        this.#phases.delete(inner);
        inner.destroy();
      },
    };
  }
}
