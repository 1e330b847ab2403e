/** Faults of the clients, their connections and the fenced resource. */
import { nextInt } from '../../../src/base/random.js';
import type { TcpProxy } from '../../support/tcp-proxy.js';
import { type Fault, type FaultPorts, LONGEST_TTL_MS, pick, pickSome } from './fault.js';

/** Faults that pause or kill a process. */
export const CLIENT_FAULTS: readonly Fault[] = [
  pauseFault('stop a client, for less than a TTL', 200, 2_500),
  pauseFault('stop a client, for more than a TTL', LONGEST_TTL_MS + 500, LONGEST_TTL_MS + 3_000),
  { name: 'kill a client', inject: kill },
  { name: 'kill the resource', inject: killResource },
];

/** Long enough for a lease to expire and be granted to another client. */
const LONG: DurationRange = [LONGEST_TTL_MS + 1_000, LONGEST_TTL_MS + 5_000];
const SHORT: DurationRange = [300, 2_500];
const ANY: DurationRange = [300, LONGEST_TTL_MS + 4_000];

/** Faults of the connections of half of the clients. */
export const CONNECTION_FAULTS: readonly Fault[] = [
  connectionFault('clients cut off, for less than a TTL', SHORT, 4, partition),
  connectionFault('clients cut off, for more than a TTL', LONG, 4, partition),
  connectionFault('one-way: what clients send', ANY, 1, (proxy) => {
    proxy.block('toTarget');
  }),
  connectionFault('one-way: what clients are answered, for more than a TTL', LONG, 4, (proxy) => {
    proxy.block('toClient');
  }),
  connectionFault('silence towards clients', ANY, 1, (proxy) => {
    proxy.silence();
    proxy.reset();
  }),
  connectionFault('half-open connections of clients', ANY, 2, (proxy, { random }) => {
    proxy.choke(nextInt(random, 1, 5_000));
  }),
  connectionFault('delay towards clients', ANY, 4, (proxy, { random }) => {
    proxy.delay(nextInt(random, 20, 800));
  }),
  connectionFault('reset towards clients', SHORT, 4, (proxy) => {
    proxy.reset();
  }),
  { name: 'refuse clients', inject: refuse },
];

/** The shortest and longest duration of a fault, in milliseconds. */
type DurationRange = readonly [number, number];

function partition(proxy: TcpProxy): void {
  proxy.partition();
}

function pauseFault(name: string, lowMs: number, highMs: number): Fault {
  const inject = async ({ random, testbed, pause }: FaultPorts): Promise<boolean> => {
    const worker = pick(random, testbed.workers);
    worker.signal('SIGSTOP');
    await pause(lowMs, highMs);
    worker.signal('SIGCONT');
    return true;
  };
  return { name, inject };
}

/** Kills and restarts a client. Its leases are left to expire. */
async function kill({ random, testbed, pause }: FaultPorts): Promise<boolean> {
  const worker = pick(random, testbed.workers);
  await worker.kill();
  await pause(0, 2_000);
  await worker.start();
  return true;
}

/** Kills and restarts the resource. Its committed writes and fences must survive. */
async function killResource({ testbed, pause }: FaultPorts): Promise<boolean> {
  await testbed.resource.kill();
  await pause(0, 500);
  await testbed.resource.start();
  return true;
}

/** Builds a fault that applies `begin` to one random link, and to each other link with probability `share` / 4. */
function connectionFault(
  name: string,
  [lowMs, highMs]: DurationRange,
  share: number,
  begin: (proxy: TcpProxy, ports: FaultPorts) => void,
): Fault {
  const inject = async (ports: FaultPorts): Promise<boolean> => {
    const all = proxiesOfHalfTheClients(ports);
    const one = pick(ports.random, all);
    const proxies = all.filter((proxy) => proxy === one || nextInt(ports.random, 1, 4) <= share);
    for (const proxy of proxies) begin(proxy, ports);
    await ports.pause(lowMs, highMs);
    for (const proxy of proxies) proxy.heal();
    return true;
  };
  return { name, inject };
}

async function refuse(ports: FaultPorts): Promise<boolean> {
  const proxies = proxiesOfHalfTheClients(ports);
  for (const proxy of proxies) {
    await proxy.refuse();
    proxy.reset();
  }
  await ports.pause(...ANY);
  for (const proxy of proxies) await proxy.listen();
  return true;
}

/** Returns the proxies between a random half of the clients and all nodes. */
function proxiesOfHalfTheClients({ random, testbed }: FaultPorts): TcpProxy[] {
  const clients = pickSome(random, testbed.workers, testbed.workers.length / 2);
  return testbed.mesh.proxies(
    clients.map(({ name }) => name),
    testbed.nodes.all.map((node) => node.name),
  );
}
