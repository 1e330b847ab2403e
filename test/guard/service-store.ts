/** A conformance kit store behind a network service. Every guarded operation is a call to that service. */
import type { Between, GuardedStore } from '../../src/guard/conformance/index.js';
import type { FencedLease, Outcome } from '../../src/guard/core/types.js';
import { discard, levelStore, type BackingStore } from './backing-store.js';
import type { HttpService } from './http/frameworks.js';
import { builtModule, killMidOperation } from './killed.js';

/** A running service and its client. An address is a URL path with a query. */
export interface RunningService extends AsyncDisposable {
  /** Makes a fenced call with these leases. */
  call(leases: readonly FencedLease[], address: string): Promise<Outcome<unknown>>;
  /** Makes a call without a lease. Throws if the service rejects it. */
  plainly(address: string): Promise<unknown>;
}

/** A protocol over which the service is called: HTTP or gRPC. */
export interface Transport {
  start(service: HttpService): Promise<RunningService>;
  /** A program for {@link killMidOperation}: a service on LevelDB that hangs inside its guarded work. */
  readonly crash: string;
}

/** The common start of the `crash` programs. */
export const CRASH_PRELUDE = `
  import { ClassicLevel } from 'classic-level';
  import { levelFence } from '${builtModule('guard/leveldb.js')}';
  const [directory, text, item, value] = process.argv.slice(1);
  const lease = { ...JSON.parse(text), token: BigInt(JSON.parse(text).token) };
  const db = new ClassicLevel(directory);
  await db.open();
  const guard = levelFence(db);`;

type Query = Readonly<Record<string, string>>;

export class ServiceStore implements GuardedStore {
  readonly maxJump = 631_152_000_000_000n;
  readonly #transport: Transport;
  readonly #rejectsEarly: boolean;
  /** The `between` hook of each write in flight, keyed by the request's `gate` parameter. The service awaits it. */
  readonly #gates = new Map<string, Between>();
  #store: BackingStore;
  #service: RunningService | undefined;
  #numbers = 0;

  private constructor(transport: Transport, store: BackingStore, rejectsEarly: boolean) {
    this.#transport = transport;
    this.#store = store;
    this.#rejectsEarly = rejectsEarly;
  }

  static async create(transport: Transport, store: BackingStore, rejectsEarly: boolean): Promise<ServiceStore> {
    const created = new ServiceStore(transport, store, rejectsEarly);
    await created.#listen();
    return created;
  }

  open(lease: FencedLease): Promise<Outcome<unknown>> {
    return this.#post('/open', [lease], {});
  }

  async write(lease: FencedLease, item: string, value: string, between: Between): Promise<Outcome<unknown>> {
    const gate = String(this.#numbers++);
    this.#gates.set(gate, between);
    try {
      return await this.#post('/write', [lease], { item, value, gate });
    } finally {
      this.#gates.delete(gate);
    }
  }

  read(domain: string, item: string): Promise<string | undefined> {
    return this.#store.read(domain, item);
  }

  async close(): Promise<void> {
    await this.#service?.[Symbol.asyncDispose]();
    await discard(this.#store);
  }

  remove(lease: FencedLease, item: string): Promise<Outcome<unknown>> {
    return this.#post('/remove', [lease], { item });
  }

  writeAll(leases: readonly FencedLease[], item: string, value: string): Promise<Outcome<unknown>> {
    return this.#post('/write', leases, { item, value });
  }

  async writeAndCrash(lease: FencedLease, item: string, value: string): Promise<void> {
    await this.#end();
    const text = JSON.stringify({ ...lease, token: lease.token.toString() });
    await killMidOperation(this.#transport.crash, this.#store.directory ?? '', text, item, value);
    await this.#begin();
  }

  writeLosingResponse(lease: FencedLease, item: string, value: string): Promise<Outcome<unknown>> {
    return this.#post('/write', [lease], { item, value, lose: '' });
  }

  async restart(): Promise<void> {
    await this.#end();
    await this.#begin();
  }

  async age(): Promise<void> {
    await this.#store.compact?.();
  }

  async reset(lease: FencedLease): Promise<void> {
    await this.#store.reset(lease);
  }

  async allowIssuer(domain: string, cluster: string): Promise<void> {
    await this.#store.allowIssuer(domain, cluster);
  }

  async writeWithoutLease(domain: string, item: string, value: string): Promise<void> {
    await this.#runningService.plainly(addressOf('/write', [domain], { item, value }));
  }

  #post(path: string, leases: readonly FencedLease[], query: Query): Promise<Outcome<unknown>> {
    const domains = leases.map(({ domain }) => domain);
    return this.#runningService.call(leases, addressOf(path, domains, query));
  }

  get #runningService(): RunningService {
    if (this.#service === undefined) throw new Error('the service is not running');
    return this.#service;
  }

  #handle(url: URL, leases: readonly FencedLease[]): Promise<Outcome<unknown>> {
    const { searchParams } = url;
    const [lease] = leases;
    if (url.pathname === '/open' && lease !== undefined) return this.#store.open(lease);
    const between = this.#gates.get(searchParams.get('gate') ?? '') ?? (() => Promise.resolve());
    return this.#store.run(leases, {
      item: searchParams.get('item') ?? '',
      value: searchParams.get('value') ?? undefined,
      between,
    });
  }

  async #listen(): Promise<void> {
    const service: HttpService = {
      domains: ({ searchParams }) => searchParams.getAll('domain'),
      handle: (url, leases) => this.#handle(url, leases),
      ...(this.#rejectsEarly ? { guard: this.#store } : {}),
    };
    this.#service = await this.#transport.start(service);
  }

  async #end(): Promise<void> {
    await this.#service?.[Symbol.asyncDispose]();
    await this.#store.close();
  }

  async #begin(): Promise<void> {
    this.#store = await levelStore(this.#store.directory ?? '');
    await this.#listen();
  }
}

function addressOf(path: string, domains: readonly string[], query: Query): string {
  const all = new URLSearchParams(query);
  for (const domain of domains) all.append('domain', domain);
  return `${path}?${all.toString()}`;
}

/** The cases skipped for a service that keeps its data in memory. */
export const IN_PROCESS_SKIPS = {
  'crash between check and commit': 'fences and data are lost together with the process',
  restart: 'fences and data are lost together with the process',
  'passage of time': 'fences are never evicted from memory',
} as const;
