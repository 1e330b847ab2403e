import type { ProcessNode } from '../process/cluster.js';
import { TcpProxy } from '../support/tcp-proxy.js';

/** The proxy through which the process `from` connects to the node `to`. */
export interface Way {
  readonly from: string;
  readonly to: string;
  readonly proxy: TcpProxy;
}

/** The network of a chaos run: one proxy for each ordered pair of nodes, and one from each client to each node. */
export class Mesh {
  readonly ways: readonly Way[];

  private constructor(ways: readonly Way[]) {
    this.ways = ways;
  }

  static async between(nodes: readonly ProcessNode[], clients: readonly string[]): Promise<Mesh> {
    const ways: Way[] = [];
    for (const to of nodes) {
      for (const { name } of nodes)
        if (name !== to.name)
          ways.push({ from: name, to: to.name, proxy: await TcpProxy.start(portOf(to.peerAddress)) });
      for (const name of clients)
        ways.push({ from: name, to: to.name, proxy: await TcpProxy.start(portOf(to.clientAddress)) });
    }
    return new Mesh(ways);
  }

  /** Returns the address that `from` uses to reach `to`. */
  address(from: string, to: string): string {
    const way = this.ways.find((each) => each.from === from && each.to === to);
    if (way === undefined) throw new Error(`there is no link from ${from} to ${to}`);
    return way.proxy.address;
  }

  /** Returns the proxies of all links from any process in `from` to any node in `to`. */
  proxies(from: readonly string[], to: readonly string[]): TcpProxy[] {
    return this.ways.filter((way) => from.includes(way.from) && to.includes(way.to)).map(({ proxy }) => proxy);
  }

  async close(): Promise<void> {
    await Promise.all(this.ways.map(({ proxy }) => proxy.close()));
  }
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1));
}
