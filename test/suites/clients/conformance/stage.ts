/** The setting of one scenario: an adapter, a proxy in front of each node, and a direct client that observes. */
import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import { type Client, connect } from '../../../../src/client/index.js';
import { TcpProxy } from '../../../support/tcp-proxy.js';
import { until } from '../../../support/until.js';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import { Adapter, type HeldLease } from './adapter.js';

/** A client under test. */
export interface Subject {
  /** The program and arguments of its adapter. */
  readonly command: readonly string[];
  /** The port that it calls. */
  readonly port: 'clientAddress' | 'apiAddress';
}

interface Setting {
  /** The client knows one address, which sends each new connection to the next node. */
  readonly balanced?: boolean | undefined;
  readonly callTimeoutMs?: number;
  /** The credentials for a cluster with TLS and an access file. */
  readonly secure?:
    | { readonly caFile: string; readonly bearerToken: string; readonly observerToken: string }
    | undefined;
}

export class Stage implements AsyncDisposable {
  /** A domain that no other scenario uses. */
  readonly domain = `conformance/${randomUUID()}`;
  readonly adapter: Adapter;
  /** The client's links to the nodes. */
  readonly links: readonly TcpProxy[];
  /** It reaches the nodes without a proxy. */
  readonly observer: Client;
  readonly #balancer: TcpProxy | undefined;

  private constructor(observer: Client, adapter: Adapter, links: readonly TcpProxy[], balancer?: TcpProxy) {
    this.adapter = adapter;
    this.links = links;
    this.#balancer = balancer;
    this.observer = observer;
  }

  static async start(
    cluster: ProcessCluster,
    { command, port }: Subject,
    { balanced, callTimeoutMs, secure }: Setting = {},
  ): Promise<Stage> {
    const links = await Promise.all(cluster.nodes.map((node) => TcpProxy.start(Number(node[port].split(':')[1]))));
    let turn = 0;
    const next = () => ({ host: '127.0.0.1', port: links[turn++ % links.length]?.port ?? 0 });
    const balancer = balanced ? await TcpProxy.start(next) : undefined;
    const endpoints = (balancer === undefined ? links : [balancer]).map(({ address }) => address);
    const variables = {
      FENCEPOST_CA_FILE: secure?.caFile,
      FENCEPOST_BEARER_TOKEN: secure?.bearerToken,
      CALL_TIMEOUT_MS: callTimeoutMs?.toString(),
    };
    const adapter = await Adapter.start(command, endpoints, variables);
    const credentials = secure && { tls: { caFile: secure.caFile }, bearerToken: secure.observerToken };
    return new Stage(connect({ endpoints: cluster.endpoints, ...credentials }), adapter, links, balancer);
  }

  /** Lets the client make its first calls, so that a fault hits the call that it is meant for. */
  async warmUp(): Promise<void> {
    await this.adapter.release(await this.adapter.hold(`warm-up/${randomUUID()}`, 60_000));
  }

  /** Returns the token of the domain's lease, as the cluster has it. */
  async token(domain = this.domain): Promise<bigint | undefined> {
    return (await this.observer.get(domain)).lease?.token;
  }

  async untilFree(domain = this.domain): Promise<void> {
    await until('the domain to be free', async () => (await this.token(domain)) === undefined);
  }

  async untilQueued(domain = this.domain): Promise<void> {
    await until('the client to queue', async () => (await this.observer.get(domain)).queueLength === 1);
  }

  /** See {@link Adapter.untilRenewed}. The cluster must agree. */
  async untilRenewed(lease: HeldLease, ttlMs: number, checked?: (remainingMs: number) => void): Promise<void> {
    await this.adapter.untilRenewed(lease, ttlMs, checked);
    expect([this.adapter.reportedLoss(lease), await this.token()]).toEqual([false, lease.token]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.adapter[Symbol.asyncDispose]();
    await Promise.all([this.observer.close(), this.#balancer?.close(), ...this.links.map((link) => link.close())]);
  }
}
