/** Strikes a running task during one of its connections. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Machine, Network } from './network.js';
import { note } from './note.js';
import type { Outage } from './plan.js';
import { CONNECTIONS } from './sshd.js';

type Repair = () => Promise<void> | void;

export class Outages {
  readonly #network: Network;
  readonly #mostVoters: () => number;

  /** `mostVoters` returns the size of the cluster before or after the present event, whichever is larger. */
  constructor(network: Network, mostVoters: () => number) {
    this.#network = network;
    this.#mostVoters = mostVoters;
  }

  /** Runs `attempt`, and ends the outage afterwards. */
  async during<T>(outage: Outage, attempt: () => Promise<T>): Promise<{ value: T; hasStruck: boolean }> {
    writeFileSync(CONNECTIONS, '');
    const connections = (): string[] => readFileSync(CONNECTIONS, 'utf8').match(/.+/g) ?? [];
    const ended = new AbortController();
    const strikeInTime = async (): Promise<Repair | undefined> => {
      while (!ended.signal.aborted && connections().length < outage.connection) await sleep(20);
      await sleep(outage.delayMs);
      return ended.signal.aborted ? undefined : this.#strike(outage.type, connections().at(-1) ?? '');
    };
    const struck = strikeInTime();
    const value = await attempt();
    ended.abort();
    const repair = await struck;
    await repair?.();
    return { value, hasStruck: repair !== undefined };
  }

  #strike(type: Outage['type'], connection: string): Repair {
    const [ssh = '', init = '', address] = connection.split(' ');
    const machine = this.#network.machines.find((each) => each.address === address && existsSync(each.path('run')));
    if (machine !== undefined && type === 'host dies' && this.#canSpare(machine)) {
      note(`OUTAGE ${machine.address} dies`);
      machine.powerOff();
      return () => machine.boot();
    }
    if (machine !== undefined && type === 'silent') {
      note(`OUTAGE the connection to ${machine.address} falls silent`);
      machine.signalAll('SIGSTOP', 'sshd-session');
      return () => {
        machine.signalAll('SIGCONT', 'sshd-session');
      };
    }
    note(`OUTAGE ${type === 'init killed' ? 'init is killed' : `the connection to ${address ?? ''} drops`}`);
    for (const pid of type === 'init killed' ? [init, ssh] : [ssh])
      if (existsSync(`/proc/${pid}`)) process.kill(Number(pid), 'SIGKILL');
    return () => undefined;
  }

  /** Whether a majority of the voters lives without this host, so that no lease may be lost. */
  #canSpare(machine: Machine): boolean {
    const serves = (each: Machine): boolean => each.runsNode && existsSync(each.path('var/lib/fencepost/MARK'));
    if (!serves(machine)) return true;
    const others = this.#network.machines.filter((each) => each !== machine && serves(each));
    return others.length > this.#mostVoters() / 2;
  }
}
