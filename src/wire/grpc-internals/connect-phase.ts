/** Tracks the phase of a connection attempt. grpc-js reports all phases as CONNECTING. */
import type { ChannelCredentials, experimental } from '@grpc/grpc-js';
import { customCredentials } from './credentials.js';
import { type NewTask, PendingSocket } from './pending-socket.js';

/** The phases, in chronological order. */
const PHASES = ['DNS lookup', 'TCP connect', 'TLS handshake', 'HTTP/2 handshake'] as const;

/** A step of making a connection. */
export type Phase = (typeof PHASES)[number];

/** Returns the most advanced of `phases`, or the first phase if the list is empty. */
export function furthest(phases: readonly Phase[]): Phase {
  return PHASES.findLast((phase) => phases.includes(phase)) ?? 'DNS lookup';
}

/**
 * Observes the phases through the credentials, since grpc-js calls them between the phases. grpc-js makes one connector
 * for each resolved address, calls `waitForReady` before the TCP connect, and calls `connect` after it.
 */
export class PhaseTracker {
  /** The credentials to connect with. They wrap those that the constructor got. */
  readonly credentials: ChannelCredentials;
  readonly #phases = new Map<experimental.SecureConnector, Phase>();

  constructor(inner: ChannelCredentials, newTask: NewTask) {
    this.credentials = customCredentials(inner._isSecure(), (...parameters) =>
      this.#track(inner._createSecureConnector(...parameters), newTask),
    );
  }

  /** The phase of the address that has come furthest. */
  get phase(): Phase {
    return furthest([...this.#phases.values()]);
  }

  #track(inner: experimental.SecureConnector, newTask: NewTask): experimental.SecureConnector {
    const enter = (phase: Phase): void => {
      if (this.#phases.has(inner)) this.#phases.set(inner, phase);
    };
    this.#phases.set(inner, 'TCP connect');
    const pending = new PendingSocket();
    return {
      waitForReady: async () => {
        enter('TCP connect');
        await inner.waitForReady();
        await pending.expect(newTask);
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
        pending.destroy();
        inner.destroy();
      },
    };
  }
}
