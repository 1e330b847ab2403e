/** Drops the packets between one process and one port of 127.0.0.1. A group id of its own tells the process's sockets apart. */
import { spawnSync } from 'node:child_process';
import { execute } from '../../../support/processes/child.js';

/** With `loss to it`, the process hears nothing, but its own close still arrives. */
export type Loss = 'loss to it' | 'loss both ways' | 'partial loss';

export const packetFilterMissing =
  spawnSync('sh', ['-c', 'nft list tables && setpriv --version']).status === 0
    ? undefined
    : 'needs root, nft and setpriv';

let nextGroup = 60_000;

export class PacketFilter implements AsyncDisposable {
  readonly #group = nextGroup++;
  readonly #table = `ip fencepost_${process.pid}_${this.#group}`;
  readonly #toServer: string;
  readonly #fromServer: string;

  private constructor(port: string) {
    this.#toServer = `ip daddr 127.0.0.1 tcp dport ${port}`;
    this.#fromServer = `ip saddr 127.0.0.1 tcp sport ${port}`;
  }

  static async create(address: string): Promise<PacketFilter> {
    const filter = new PacketFilter(new URL(`http://${address}`).port);
    const connects = `${filter.#toServer} tcp flags & (syn | ack) == syn`;
    // Packets are dropped on arrival, because the sender's TCP would notice a drop on the way out.
    await nft(`table ${filter.#table} {
      set ports { type inet_service; flags dynamic; }
      chain sent {
        type filter hook output priority 0;
        ${connects} meta skgid ${filter.#group} add @ports { tcp sport }
        ${connects} meta skgid != ${filter.#group} delete @ports { tcp sport }
      }
      chain arriving { type filter hook input priority 0; }
    }`);
    return filter;
  }

  /** Returns a command line that runs `command` behind this filter. */
  wrap(command: readonly string[]): string[] {
    return ['setpriv', `--regid=${this.#group}`, '--clear-groups', ...command];
  }

  async drop(loss: Loss): Promise<void> {
    const matches = [`${this.#fromServer} tcp dport @ports`];
    if (loss !== 'loss to it') matches.push(`${this.#toServer} tcp sport @ports`);
    const share = loss === 'partial loss' ? 'numgen random mod 100 < 30' : '';
    await nft(matches.map((match) => `add rule ${this.#table} arriving ${match} ${share} drop`).join('\n'));
  }

  heal(): Promise<void> {
    return nft(`flush chain ${this.#table} arriving`);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return nft(`delete table ${this.#table}`);
  }
}

async function nft(script: string): Promise<void> {
  await execute('nft', [script]);
}

/** Returns the local address of each socket that is repeating a lost packet to `endpoint`. */
export async function retransmittingTo(endpoint: string): Promise<string[]> {
  const { stdout } = await execute('ss', ['--tcp', '--numeric', '--options', '--no-header', 'dst', endpoint]);
  return [...stdout.matchAll(/(\S+) +\S+ +timer:\(on,[^,]*,[1-9]/g)].map(([, local = '']) => local);
}
