/**
 * Breaks the link of one server on loopback, with the kernel's own firewall and queues. Each server runs with its own group
 * id, and each connection is marked with one bit for every server that owns an end of it.
 */
import { execFileSync } from 'node:child_process';

const FIRST_GROUP = 61_000;
/** The mark of a connection that a forgetful firewall knows. The lower bits name the servers. */
const KNOWN = 8;
const CLASSES = { from: '1:1', to: '1:2' };

/** @typedef {'all' | 'peers' | 'clients'} Traffic */

/** @param {string} line */
function run(line) {
  const [program = '', ...args] = line.split(' ');
  return execFileSync(program, args, { encoding: 'utf8' });
}

/** @param {string} rules */
function nft(rules) {
  execFileSync('nft', [rules]);
}

/** @param {number} server its position in the cluster */
export function groupOf(server) {
  return FIRST_GROUP + server;
}

/** Gives loopback the packets of Ethernet. Throws outside a new network namespace, where that would hit other programs. */
export function prepareLinks() {
  if (run('ip -o link show up') !== '') throw new Error('this is not a new network namespace');
  run('ip link set lo up mtu 1500 gso_max_segs 1');
  nft('add table inet halfway; add chain inet halfway sent { type filter hook output priority 0; }');
  // Packets are dropped on arrival, so that no sender learns of the loss from its own kernel.
  nft('add chain inet halfway faults { type filter hook input priority 0; }');
  for (const server of [0, 1, 2])
    nft(`add rule inet halfway sent meta skgid ${groupOf(server)} ct mark set ct mark or ${1 << server}`);
}

/**
 * Drops the packets from and to a server.
 * @param {number} server
 * @param {Traffic} traffic
 * @param {string} match a further condition of nftables
 */
export function drop(server, traffic, match = '') {
  const bit = 1 << server;
  const marks = {
    all: `ct mark and ${bit} != 0`,
    peers: `ct mark and ${bit} != 0 ct mark != ${bit}`,
    clients: `ct mark ${bit}`,
  };
  nft(`add rule inet halfway faults ${marks[traffic]} ${match} drop`);
}

/**
 * Drops the packets between two servers.
 * @param {number} one
 * @param {number} other
 */
export function cut(one, other) {
  nft(`add rule inet halfway faults ct mark ${(1 << one) | (1 << other)} drop`);
}

/**
 * Drops each attempt to connect to a server. Open connections go on.
 * @param {number} pid the server's process
 */
export function refuseSilently(pid) {
  const sockets = run('ss -Hltnp').split('\n');
  const ports = sockets.filter((line) => line.includes(`pid=${pid},`)).map((line) => /:(\d+) /.exec(line)?.[1]);
  nft(`add rule inet halfway faults tcp dport { ${ports.join()} } tcp flags & (syn | ack) == syn drop`);
}

/** Drops the packets of all open connections, as a firewall does that has lost its state. New connections work. */
export function forgetConnections() {
  nft(`add rule inet halfway faults tcp flags & (syn | ack) == syn ct mark set ct mark or ${KNOWN}`);
  nft(`add rule inet halfway faults ct mark and ${KNOWN} == 0 drop`);
}

export function dropNothing() {
  nft('flush chain inet halfway faults');
}

/**
 * Limits each direction of a server's link.
 * @param {number} server
 * @param {string} rate in the notation of `tc`
 */
export function throttle(server, rate) {
  run('tc qdisc add dev lo root handle 1: htb');
  for (const id of Object.values(CLASSES)) {
    run(`tc class add dev lo parent 1: classid ${id} htb rate ${rate} burst 1600 quantum 1500`);
    run(`tc qdisc add dev lo parent ${id} bfifo limit 4800`);
  }
  nft(`add rule inet halfway sent ct mark and ${1 << server} != 0 meta priority set ${CLASSES.to}`);
  nft(`add rule inet halfway sent meta skgid ${groupOf(server)} meta priority set ${CLASSES.from}`);
}

/** Ends all faults of the links. */
export function repairLinks() {
  dropNothing();
  if (run('tc qdisc show dev lo').includes('htb')) run('tc qdisc del dev lo root');
}
