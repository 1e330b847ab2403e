/** An internal Docker network, from which no packet leaves the machine, and the ways into it for clients outside. */
import { isIPv4 } from 'node:net';
import { release } from 'node:os';
import { TcpProxy } from '../support/tcp-proxy.js';
import { containerOn } from './containers.js';
import { docker, ENGINE_MISSING, IMAGE, inspect, RUN } from './engine.js';
import { sweep } from './sweep.js';

/** Why there can be no such network here; undefined when there can. */
export const NETWORK_MISSING =
  ENGINE_MISSING ??
  ((await docker('info', '--format', '{{.KernelVersion}} {{.SecurityOptions}}').then(
    (text) => text.startsWith(`${release()} `) && !text.includes('rootless'),
  ))
    ? undefined
    : 'the engine is rootless or in a virtual machine: its containers must share clock and bridges with the tests');

/** See the head of the file. Containers are named here by a short name, such as `n1`. */
export class Network implements AsyncDisposable {
  readonly name = `${RUN}-attack`;
  /** The machine's own address on it. */
  #gateway = '';
  readonly #addresses = new Map<string, string>();
  readonly #entrances: TcpProxy[] = [];

  async create(): Promise<void> {
    await docker('network', 'create', '--internal', this.name);
    this.#gateway = await docker('network', 'inspect', '--format', '{{(index .IPAM.Config 0).Gateway}}', this.name);
    if (!isIPv4(this.#gateway)) throw new Error(`this machine has no address on ${this.name}: "${this.#gateway}"`);
  }

  /** The name by which the engine and the other containers know a container or a volume. */
  full(name: string): string {
    return `${this.name}-${name}`;
  }

  /** A container of the image under test, to be started. */
  container(name: string): ReturnType<typeof containerOn> {
    return containerOn(this.name, IMAGE, this.full(name));
  }

  /** Looks up where a container is now, and leads its entrance there: each start and each connect may change that. */
  async locate(name: string): Promise<string> {
    const address = await inspect(this.full(name), `(index .NetworkSettings.Networks "${this.name}").IPAddress`);
    if (!isIPv4(address)) throw new Error(`${name} has no address: it has ended, or is disconnected`);
    this.#addresses.set(name, address);
    return address;
  }

  /** An address on loopback that leads to a port of a running container; the engine publishes none of an internal network. */
  async entrance(name: string, port: number): Promise<string> {
    const first = await this.locate(name);
    // Once the network is gone, so is the local address, and a connect fails instead of taking the default route.
    const proxy = await TcpProxy.start(() => ({
      host: this.#addresses.get(name) ?? first,
      port,
      localAddress: this.#gateway,
    }));
    this.#entrances.push(proxy);
    return proxy.address;
  }

  /** Removes it with its containers and their volumes. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#entrances.map((proxy) => proxy.close()));
    sweep(this.name);
  }
}
