import type { NodeId } from '../../base/ids.js';
import type { Bootstrap, BootstrapEffect, BootstrapEvent } from '../../core/bootstrap/machine.js';
import type { MemberAddress } from '../../core/raft/types.js';
import type { FormRequest, FormResponse, Genesis, Hello, ListedMember, Time } from '../../core/replica/types.js';

/** The dependencies of a {@link BootstrapDriver}. */
export interface BootstrapPorts {
  readonly time: () => Time;
  readonly ask: (peer: MemberAddress, request: FormRequest, timeoutMs: number) => Promise<FormResponse>;
  /**
   * Writes the Genesis record to the data directory. Resolves to false if the node ends instead. Rejects if the write fails
   * or the directory is unusable.
   */
  readonly store: (genesis: Genesis, replaces: boolean) => Promise<boolean>;
  readonly formed: (genesis: Genesis) => void;
  readonly refused: (message: string) => void;
  readonly superseded: (reason: string) => void;
  readonly rival: (hello: Hello) => void;
  /** Called if the Genesis record could not be stored. */
  readonly failed: (error: unknown) => void;
  readonly log: (message: string) => void;
}

/** The time limit for a peer's response to a bootstrap request. */
const REQUEST_TIMEOUT_MS = 1_000;
const TICK_MS = 50;

/**
 * Connects the bootstrap state machine to the peer port and the data directory. The driver runs for the lifetime of the
 * node, because peers with an empty data directory may send bootstrap requests at any time. It ticks only while the
 * state machine has work, so that it does not wake an idle node.
 */
export class BootstrapDriver {
  readonly #machine: Bootstrap;
  readonly #ports: BootstrapPorts;
  readonly #pending = new Map<number, (response: FormResponse) => void>();
  #lastRequestId = 0;
  #running = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(machine: Bootstrap, ports: BootstrapPorts) {
    this.#machine = machine;
    this.#ports = ports;
  }

  start(): void {
    this.#running = true;
    this.#step({ type: 'tick' });
  }

  stop(): void {
    this.#running = false;
    this.#updateTimer();
  }

  /** Reports an operator's permit to bootstrap. */
  permit(): void {
    this.#step({ type: 'permitted' });
  }

  /** Responds to a peer's bootstrap request. */
  respond(request: FormRequest): Promise<FormResponse> {
    return new Promise((resolve) => {
      this.#lastRequestId++;
      this.#pending.set(this.#lastRequestId, resolve);
      this.#step({ type: 'asked', id: this.#lastRequestId, request });
    });
  }

  /** Reports a peer that has turned down a stream. */
  rejectedBy(node: NodeId): void {
    this.#step({ type: 'rejectedBy', node });
  }

  /** Reports a peer that is not of this node's incarnation, and tried to open a stream. */
  dialled(hello: Hello | undefined): void {
    this.#step({ type: 'dialled', hello });
  }

  /** Reports the members of the current Raft configuration. */
  configured(members: readonly ListedMember[]): void {
    this.#step({ type: 'configured', members });
  }

  #step(event: BootstrapEvent): void {
    for (const effect of this.#machine.step(this.#ports.time(), [event])) this.#perform(effect);
    this.#updateTimer();
  }

  #updateTimer(): void {
    if (this.#running && !this.#machine.idle()) {
      this.#timer ??= setInterval(() => {
        this.#step({ type: 'tick' });
      }, TICK_MS);
    } else {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
  }

  #perform(effect: BootstrapEffect): void {
    switch (effect.type) {
      case 'ask': {
        const { peer, request } = effect;
        this.#ports.ask(peer, request, REQUEST_TIMEOUT_MS).then(
          (response) => {
            if (this.#running) this.#step({ type: 'answered', peer, response });
          },
          () => {
            if (this.#running) this.#step({ type: 'unreachable', peer });
          },
        );
        return;
      }
      case 'respond':
        this.#pending.get(effect.id)?.(effect.response);
        this.#pending.delete(effect.id);
        return;
      case 'store':
        this.#ports.store(effect.genesis, effect.replaces === true).then(
          (isStored) => {
            if (isStored) this.#step({ type: 'stored' });
          },
          (error: unknown) => {
            this.#ports.failed(error);
          },
        );
        return;
      case 'formed':
        this.#ports.formed(effect.genesis);
        return;
      case 'refused':
        this.#ports.refused(effect.message);
        return;
      case 'superseded':
        this.#ports.superseded(effect.reason);
        return;
      case 'rival':
        this.#ports.rival(effect.hello);
        return;
      case 'log':
        this.#ports.log(effect.message);
    }
  }
}
