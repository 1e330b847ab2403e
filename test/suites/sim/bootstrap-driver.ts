import type { Incarnation, NodeId } from '../../../src/base/ids.js';
import type { Bootstrap, BootstrapEffect, BootstrapEvent } from '../../../src/core/bootstrap/machine.js';
import type { DirectoryRetry } from '../../../src/server/node/directory-retry.js';
import type { Store } from '../../../src/core/replica/ports.js';
import type { FormRequest, FormResponse, Genesis, Hello, ListedMember, Time } from '../../../src/core/replica/types.js';
import type { Transport } from '../../../src/server/transport/transport.js';
import type { Disk } from './ports.js';

/** The tick interval of the bootstrap, and the timeout of one request to a peer. */
const BOOTSTRAP_TICK_MS = 50;
const ASK_TIMEOUT_MS = 1_000;

/** The parts of its process that the bootstrap uses. */
export interface BootstrapPorts {
  readonly node: NodeId;
  readonly disk: Disk;
  /** Set if the node may replace a member. */
  readonly retry: DirectoryRetry | undefined;
  readonly transport: Transport;
  readonly trace: (line: string) => void;
  /** Whether this run replaces members that lost their disk, through an operator or a repair. */
  readonly replacesMembers: boolean;
  readonly time: () => Time;
  /** Converts a duration on the machine's clock to true time. */
  readonly trueMs: (ms: number) => number;
  readonly alive: () => boolean;
  /** Runs a task as soon as the process is not paused. The task is dropped if the process has ended. */
  readonly whenAwake: (task: () => void) => void;
  readonly later: (ms: number, task: () => void) => void;
  /** Prepares the directory of a node that a leader has agreed to repair. */
  readonly beginReplacement: () => Promise<void>;
  /** Called before the Genesis record of an incarnation is stored. */
  readonly decided: (incarnation: Incarnation) => void;
  /** Called when the directory has been initialised for a member and opened. */
  readonly opened: (store: Store) => void;
  readonly formed: (genesis: Genesis) => void;
  readonly refused: (message: string) => void;
  readonly superseded: (reason: string) => void;
  readonly rival: (hello: Hello) => void;
  /** Called if the Genesis record could not be stored. */
  readonly failed: (error: unknown) => void;
}

/** Drives the production bootstrap state machine over the simulated network and disk, as `src/server/node` does. */
export class SimBootstrap {
  readonly #bootstrap: Bootstrap;
  readonly #ports: BootstrapPorts;
  readonly #asked = new Map<number, (response: FormResponse) => void>();
  #asks = 0;
  #bootstrapped = false;

  constructor(bootstrap: Bootstrap, ports: BootstrapPorts) {
    this.#bootstrap = bootstrap;
    this.#ports = ports;
  }

  /** Ticks the state machine now and then periodically. */
  tick(): void {
    this.#step({ type: 'tick' });
    this.#ports.later(this.#bootstrapped ? 4 * BOOTSTRAP_TICK_MS : BOOTSTRAP_TICK_MS, () => {
      this.tick();
    });
  }

  respond(request: FormRequest): Promise<FormResponse> {
    return new Promise((resolve) => {
      const id = ++this.#asks;
      this.#asked.set(id, resolve);
      this.#step({ type: 'asked', id, request });
    });
  }

  rejectedBy(node: NodeId): void {
    this.#step({ type: 'rejectedBy', node });
  }

  dialled(hello: Hello | undefined): void {
    this.#step({ type: 'dialled', hello });
  }

  /** Tells the state machine which members the current configuration lists. */
  configured(members: readonly ListedMember[]): void {
    this.#step({ type: 'configured', members });
  }

  #step(event: BootstrapEvent): void {
    this.#ports.whenAwake(() => {
      for (const effect of this.#bootstrap.step(this.#ports.time(), [event])) this.#perform(effect);
    });
  }

  #perform(effect: BootstrapEffect): void {
    const { node: self, transport, trace, trueMs } = this.#ports;
    switch (effect.type) {
      case 'ask': {
        const { peer, request } = effect;
        transport.ask(peer, request, trueMs(ASK_TIMEOUT_MS)).then(
          (response) => {
            this.#step({ type: 'answered', peer, response });
          },
          () => {
            this.#step({ type: 'unreachable', peer });
          },
        );
        return;
      }
      case 'respond':
        this.#asked.get(effect.id)?.(effect.response);
        this.#asked.delete(effect.id);
        return;
      case 'store':
        trace(`${self} stores Genesis ${effect.genesis.incarnation.slice(0, 4)}`);
        this.#ports.decided(effect.genesis.incarnation);
        this.#storeGenesis(effect.genesis, effect.replaces === true).catch(this.#ports.failed);
        return;
      case 'formed':
        this.#bootstrapped = true;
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
        trace(`${self} says: ${effect.message}`);
        // A wiped node waits to be replaced. In a run where nobody does that, its machine is retired.
        if (!this.#ports.replacesMembers && effect.message.includes('the disk was wiped'))
          this.#ports.refused(effect.message);
    }
  }

  async #storeGenesis(genesis: Genesis, replaces: boolean): Promise<void> {
    const { disk, alive, opened, retry, beginReplacement } = this.#ports;
    if (retry !== undefined && !(await retry.giveUp())) return;
    if (replaces) await beginReplacement();
    await disk.storeGenesis(genesis);
    if (!alive()) return;
    opened(await disk.open());
    this.#step({ type: 'stored' });
  }
}
