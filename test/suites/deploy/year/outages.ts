/** Strikes a running task during one of its connections. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Machine, Network } from './network.js';
import { note } from './note.js';
import type { Outage } from './plan.js';
import { CONNECTIONS } from './sshd.js';

type Repair = () => Promise<void> | void;

/** The process ids of an ssh and of the command that started it, and the address of its host. */
interface Connection {
  readonly ssh: string;
  readonly command: string;
  readonly address: string;
}

export class Outages {
  readonly #network: Network;
  readonly #mostVoters: () => number;

  /** `mostVoters` returns the size of the cluster before or after the present event, whichever is larger. */
  constructor(network: Network, mostVoters: () => number) {
    this.#network = network;
    this.#mostVoters = mostVoters;
  }

  /** Runs `attempt`, and ends the outage afterwards. `struckHost` is undefined if the attempt ended before the outage. */
  async during<T>(outage: Outage, attempt: () => Promise<T>): Promise<{ value: T; struckHost: string | undefined }> {
    writeFileSync(CONNECTIONS, '');
    const connections = (): string[] => readFileSync(CONNECTIONS, 'utf8').match(/.+/g) ?? [];
    const ended = new AbortController();
    const strikeInTime = async (): Promise<{ host: string; repair: Repair } | undefined> => {
      while (!ended.signal.aborted && connections().length < outage.connection) await sleep(20);
      await sleep(outage.delayMs);
      if (ended.signal.aborted) return undefined;
      const [ssh = '', command = '', host = ''] = (connections().at(-1) ?? '').split(' ');
      return { host, repair: this.#strike(outage.type, { ssh, command, address: host }) };
    };
    const struck = strikeInTime();
    const value = await attempt();
    ended.abort();
    const strike = await struck;
    await strike?.repair();
    return { value, struckHost: strike?.host };
  }

  #strike(type: Outage['type'], { ssh, command, address }: Connection): Repair {
    const machine = this.#runningAt(address);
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
    note(`OUTAGE ${type === 'command killed' ? 'the command is killed' : `the connection to ${address} drops`}`);
    for (const pid of type === 'command killed' ? [command, ssh] : [ssh])
      if (existsSync(`/proc/${pid}`)) process.kill(Number(pid), 'SIGKILL');
    return () => undefined;
  }

  /** An outage may also strike the connection to a host that was dead before, and that stays dead. */
  isRunning(address: string): boolean {
    return this.#runningAt(address) !== undefined;
  }

  #runningAt(address: string): Machine | undefined {
    return this.#network.machines.find((each) => each.address === address && existsSync(each.path('run')));
  }

  /** Whether a majority of the voters lives without this host, so that no lease may be lost. */
  #canSpare(machine: Machine): boolean {
    const serves = (each: Machine): boolean => each.runsNode && existsSync(each.path('var/lib/fencepost/MARK'));
    if (!serves(machine)) return true;
    const others = this.#network.machines.filter((each) => each !== machine && serves(each));
    return others.length > this.#mostVoters() / 2;
  }
}
