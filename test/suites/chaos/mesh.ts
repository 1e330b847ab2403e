import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { TcpProxy } from '../../support/tcp-proxy.js';

/** The proxy through which the process `from` connects to the node `to`. */
export interface Link {
  readonly from: string;
  readonly to: string;
  readonly proxy: TcpProxy;
}

/** The network of a chaos run: one proxy for each ordered pair of nodes, and one from each client to each node. */
export class Mesh {
  readonly links: readonly Link[];

  private constructor(links: readonly Link[]) {
    this.links = links;
  }

  static async between(nodes: readonly ProcessNode[], clients: readonly string[]): Promise<Mesh> {
    const links: Link[] = [];
    for (const to of nodes) {
      for (const { name } of nodes)
        if (name !== to.name)
          links.push({ from: name, to: to.name, proxy: await TcpProxy.start(portOf(to.peerAddress)) });
      for (const name of clients)
        links.push({ from: name, to: to.name, proxy: await TcpProxy.start(portOf(to.clientAddress)) });
    }
    return new Mesh(links);
  }

  /** Returns the address that `from` uses to reach `to`. */
  address(from: string, to: string): string {
    const link = this.links.find((each) => each.from === from && each.to === to);
    if (link === undefined) throw new Error(`there is no link from ${from} to ${to}`);
    return link.proxy.address;
  }

  /** Returns the port of the proxy that `from` uses for each peer port of the other nodes. */
  routes(from: ProcessNode, nodes: readonly ProcessNode[]): Record<number, number> {
    const others = nodes.filter((node) => node !== from);
    return Object.fromEntries(others.map((to) => [portOf(to.peerAddress), portOf(this.address(from.name, to.name))]));
  }

  /** Returns the proxies of all links from any process in `from` to any node in `to`. */
  proxies(from: readonly string[], to: readonly string[]): TcpProxy[] {
    return this.links.filter((link) => from.includes(link.from) && to.includes(link.to)).map(({ proxy }) => proxy);
  }

  async close(): Promise<void> {
    await Promise.all(this.links.map(({ proxy }) => proxy.close()));
  }
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1));
}
