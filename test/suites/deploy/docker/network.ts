import { isIPv4 } from 'node:net';
import { release } from 'node:os';
import { GenericContainer, Wait } from 'testcontainers';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { docker, ENGINE_MISSING, IMAGE, inspect, RUN } from './engine.js';
import { sweep } from './sweep.js';

/** The reason why a {@link Network} cannot be created on this machine, or undefined if it can. */
export const NETWORK_MISSING =
  ENGINE_MISSING ??
  ((await docker('info', '--format', '{{.KernelVersion}} {{.SecurityOptions}}').then(
    (text) => text.startsWith(`${release()} `) && !text.includes('rootless'),
  ))
    ? undefined
    : "the engine is rootless or in a virtual machine, but containers must share the host's clock and bridges");

/** A container of the image under test that runs another program than a node. */
class ProgramContainer extends GenericContainer {
  constructor() {
    super(IMAGE);
    // Otherwise the engine would ask the host's resolver for the name of a stopped container.
    this.hostConfig.Dns = ['127.0.0.1'];
    this.createOpts.Healthcheck = { Test: ['NONE'] };
    this.withWaitStrategy(Wait.forAll([]));
  }
}

/**
 * An internal Docker network, from which no packet leaves the machine, with TCP proxies for clients on the host.
 * The methods take a container's short name, such as `n1`.
 */
export class Network implements AsyncDisposable {
  readonly name = `${RUN}-attack`;
  /** The host's address on this network. */
  #gateway = '';
  readonly #addresses = new Map<string, string>();
  readonly #proxies: TcpProxy[] = [];

  async create(): Promise<void> {
    await docker('network', 'create', '--internal', this.name);
    this.#gateway = await docker('network', 'inspect', '--format', '{{(index .IPAM.Config 0).Gateway}}', this.name);
    if (!isIPv4(this.#gateway)) throw new Error(`this machine has no address on ${this.name}: "${this.#gateway}"`);
  }

  /** Returns the full name of a container or volume, which the engine and the other containers use. */
  fullName(name: string): string {
    return `${this.name}-${name}`;
  }

  /** Prepares a container for another program than a node, without starting it. */
  container(name: string): GenericContainer {
    // No alias is set. With an alias, testcontainers also joins the default bridge, which has a route to the outside.
    return new ProgramContainer().withName(this.fullName(name)).withNetworkMode(this.name);
  }

  /** Looks up a container's address and points its proxies there. Every start or reconnect may change the address. */
  async locate(name: string): Promise<string> {
    const address = await inspect(this.fullName(name), `(index .NetworkSettings.Networks "${this.name}").IPAddress`);
    if (!isIPv4(address)) throw new Error(`${name} has no address: it has exited or is disconnected`);
    this.#addresses.set(name, address);
    return address;
  }

  /**
   * Starts a proxy to a port of a running container and returns the proxy's loopback address. The engine does not
   * publish the ports of an internal network.
   */
  async proxyTo(name: string, port: number): Promise<string> {
    const first = await this.locate(name);
    // The local address disappears with the network. A later connect then fails instead of taking the default route.
    const proxy = await TcpProxy.start(() => ({
      host: this.#addresses.get(name) ?? first,
      port,
      localAddress: this.#gateway,
    }));
    this.#proxies.push(proxy);
    return proxy.address;
  }

  /** Removes the network, its containers and their volumes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#proxies.map((proxy) => proxy.close()));
    sweep(this.name);
  }
}
