/** Member n2 of the kill test. It sends heartbeats to n1 until it is killed. */
import { randomBytes } from 'node:crypto';
import type { BootId } from '../../../src/base/ids.js';
import type { MemberAddress } from '../../../src/core/raft/types.js';
import { createTransport } from '../../../src/server/transport/transport.js';
import { poolOf } from '../../support/pools.js';
import { addressOf, INCARNATION, member, NO_REPORTS } from './harness.js';

const peers = JSON.parse(process.argv[2] ?? '[]') as MemberAddress[];
const self = member('n2');
const transport = createTransport({
  node: self.node,
  bind: addressOf(peers, 'n2'),
  pool: poolOf('peer'),
  listener: () => undefined,
  onForm: () => Promise.reject(new Error('does not form')),
  openSnapshot: () => {
    throw new Error('has no snapshot');
  },
  reporter: NO_REPORTS,
  outranks: () => false,
  lastPosition: () => undefined,
  lastCallAt: () => -Infinity,
  echoTimeoutMs: 1_000,
  log: () => undefined,
});
await transport.listen();
const boot = randomBytes(16).toString('hex') as BootId;
transport.activate({ cluster: 'test', incarnation: INCARNATION, ...self, boot, format: 1, echoes: true });
transport.perform({ type: 'peers', peers: peers.filter(({ node }) => node !== self.node) });
let round = 0;
setInterval(() => {
  round += 1;
  const message = { type: 'heartbeat', from: self, to: member('n1'), term: 1, commit: 0, round } as const;
  transport.perform({ type: 'send', message });
}, 20);
// An orphan must not outlive its test.
process.on('disconnect', () => process.exit());
