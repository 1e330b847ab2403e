/** Faults of the network between nodes. Blocked bytes arrive late when a fault ends, as after a real partition. */
import { randomInt } from 'node:crypto';
import { nextInt } from '../../../src/base/random.js';
import type { TcpProxy } from '../../support/tcp-proxy.js';
import { type Fault, type FaultPorts, pick, pickSome } from './fault.js';

/** TCP's first timeout before it sends a lost packet again, in milliseconds. */
const RETRANSMIT_MS = 200;

export const NETWORK_FAULTS: readonly Fault[] = [
  networkFault('a node alone', aroundOne, (proxies) => {
    for (const proxy of proxies) proxy.partition();
  }),
  networkFault('the leader alone', aroundLeader, (proxies) => {
    for (const proxy of proxies) proxy.partition();
  }),
  networkFault('a pair apart', aroundPair, (proxies) => {
    for (const proxy of proxies) proxy.partition();
  }),
  networkFault('one-way: what the leader sends', fromLeader, (proxies) => {
    for (const proxy of proxies) proxy.block('toTarget');
  }),
  networkFault('one-way: what the leader is sent', toLeader, (proxies) => {
    for (const proxy of proxies) proxy.block('toTarget');
  }),
  networkFault('one-way: answers on connections', allPeerProxies, (proxies, { random }) => {
    for (const proxy of pickSome(random, proxies, 2)) proxy.block('toClient');
  }),
  networkFault('silence: connections are taken and not answered', aroundOne, (proxies) => {
    for (const proxy of proxies) {
      proxy.silence();
      proxy.reset();
    }
  }),
  networkFault('delay', allPeerProxies, (proxies, { random }) => {
    for (const proxy of proxies) if (nextInt(random, 0, 1) === 0) proxy.delay(nextInt(random, 20, 400));
  }),
  networkFault('half-open: connections stop in the middle', aroundOne, (proxies, { random }) => {
    for (const proxy of proxies) proxy.choke(nextInt(random, 1, 20_000));
  }),
  networkFault("half-broken: the leader's link loses large messages", leaderLink, (proxies) => {
    for (const proxy of proxies) proxy.stall((bytes) => (bytes > 1_400 ? Infinity : 0));
  }),
  networkFault("half-broken: the leader's link is slow", leaderLink, (proxies) => {
    // A byte takes a millisecond on each connection.
    for (const proxy of proxies) proxy.stall((bytes) => bytes);
  }),
  networkFault("half-broken: the leader's link loses packets", leaderLink, (proxies) => {
    // The number of chunks depends on the timing, so draws from the seed's stream would change the plan.
    for (const proxy of proxies) proxy.stall(() => (Math.random() < 0.3 ? RETRANSMIT_MS * 2 ** randomInt(3) : 0));
  }),
  networkFault('half-broken: single streams of the leader hang', aroundLeader, (proxies) => {
    for (const proxy of proxies) proxy.stall(() => (Math.random() < 0.02 ? Infinity : 0));
  }),
  { name: "half-broken: the leader's link flaps", inject: flap },
  { name: 'reset', inject: reset },
  { name: 'refuse', inject: refuse },
];

/** Builds a fault that applies `begin` to the chosen proxies, waits, and heals them. */
function networkFault(
  name: string,
  choose: (ports: FaultPorts) => Promise<TcpProxy[]> | TcpProxy[],
  begin: (proxies: readonly TcpProxy[], ports: FaultPorts) => void,
): Fault {
  const inject = async (ports: FaultPorts): Promise<boolean> => {
    const proxies = await choose(ports);
    begin(proxies, ports);
    if (proxies.length > 0) await ports.pause(300, 6_000);
    for (const proxy of proxies) proxy.heal();
    return proxies.length > 0;
  };
  return { name, inject };
}

async function flap(ports: FaultPorts): Promise<boolean> {
  const proxies = await leaderLink(ports);
  for (let flaps = 0; flaps < 3 && proxies.length > 0; flaps++) {
    for (const proxy of proxies) proxy.partition();
    await ports.pause(300, 1_000);
    for (const proxy of proxies) proxy.heal();
    await ports.pause(200, 1_000);
  }
  return proxies.length > 0;
}

async function reset(ports: FaultPorts): Promise<boolean> {
  for (const proxy of allPeerProxies(ports)) if (nextInt(ports.random, 0, 1) === 0) proxy.reset();
  await ports.pause(0, 300);
  return true;
}

async function refuse(ports: FaultPorts): Promise<boolean> {
  const proxies = aroundOne(ports);
  for (const proxy of proxies) {
    await proxy.refuse();
    proxy.reset();
  }
  await ports.pause(300, 6_000);
  for (const proxy of proxies) await proxy.listen();
  return true;
}

function allPeerProxies({ testbed }: FaultPorts): TcpProxy[] {
  const names = testbed.nodes.all.map(({ name }) => name);
  return testbed.mesh.proxies(names, names);
}

function around(ports: FaultPorts, node: string): TcpProxy[] {
  const names = ports.testbed.nodes.all.map(({ name }) => name);
  return [...ports.testbed.mesh.proxies([node], names), ...ports.testbed.mesh.proxies(names, [node])];
}

function aroundOne(ports: FaultPorts): TcpProxy[] {
  return around(ports, pick(ports.random, ports.testbed.nodes.all).name);
}

async function aroundLeader(ports: FaultPorts): Promise<TcpProxy[]> {
  const leader = await ports.testbed.nodes.leader();
  return leader === undefined ? [] : around(ports, leader.name);
}

/** Returns the proxies between the leader and all other processes, including the clients. */
async function leaderLink({ testbed }: FaultPorts): Promise<TcpProxy[]> {
  const leader = await testbed.nodes.leader();
  const links = testbed.mesh.links.filter(({ from, to }) => from === leader?.name || to === leader?.name);
  return links.map(({ proxy }) => proxy);
}

function aroundPair({ random, testbed }: FaultPorts): TcpProxy[] {
  const pair = pickSome(random, testbed.nodes.all, 2).map(({ name }) => name);
  return testbed.mesh.proxies(pair, pair);
}

/** Returns the proxies of the leader's outgoing messages. A node sends only on connections that it opened itself. */
async function fromLeader({ testbed }: FaultPorts): Promise<TcpProxy[]> {
  const leader = await testbed.nodes.leader();
  const names = testbed.nodes.all.map(({ name }) => name);
  return leader === undefined ? [] : testbed.mesh.proxies([leader.name], names);
}

async function toLeader({ testbed }: FaultPorts): Promise<TcpProxy[]> {
  const leader = await testbed.nodes.leader();
  const names = testbed.nodes.all.map(({ name }) => name);
  return leader === undefined ? [] : testbed.mesh.proxies(names, [leader.name]);
}
