/**
 * Faults that destroy a node's data. No command follows, so the node must repair itself. Each fault lasts until the repair
 * has ended, because the loss of a second disk could cost the majority.
 */
import { readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { nextInt, type Random } from '../../../src/base/random.js';
import { isOneRepairTooMany } from '../../../src/core/replica/repair/types.js';
import { SET_ASIDE_FOLDER } from '../../../src/server/storage/directory.js';
import { nodeFiles } from '../../../src/base/os/files.js';
import { readRepairs } from '../../../src/server/storage/repairs-file.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import {
  damageManifest,
  directoryOf,
  flipBit,
  REPAIRED,
  untilLine,
  untilVoter,
} from '../../support/processes/repairs.js';
import { type Fault, type FaultPorts, pick } from './fault.js';

/** A repair takes seconds, but the other lanes keep breaking the network. */
const REPAIR = { limitMs: 180_000 };

/** The faults that a node finds when it starts. */
export const LOST_DISK_FAULTS: readonly Fault[] = [
  { name: 'disk wiped', inject: (ports) => wipe(ports, pick(ports.random, ports.testbed.nodes.all)) },
  { name: 'bits flipped in the files of a stopped node', inject: flipAtRest },
];

/** The faults that only a scrub finds, which takes at least 20 s. */
export const SCRUB_FAULTS: readonly Fault[] = [{ name: 'a bit flipped under a running node', inject: flipUnderNode }];

async function wipe(ports: FaultPorts, node: ProcessNode): Promise<boolean> {
  return restartAfter(ports, node, async () => {
    // Only the contents are removed, because the directory itself may be a mount point.
    for (const name of await readdir(node.dataDir)) await rm(join(node.dataDir, name), { recursive: true });
    return 'wiped';
  });
}

/** The node must replace itself or be unharmed. If it is unharmed, the fault has had no effect, and is repeated. */
async function flipAtRest(ports: FaultPorts): Promise<boolean> {
  const node = await pickRepairable(ports);
  return restartAfter(ports, node, () => flipBits(node.dataDir, ports.random));
}

/** The node must write its data again without an exit. */
async function flipUnderNode(ports: FaultPorts): Promise<boolean> {
  const { nodes } = ports.testbed;
  const node = await pickRepairable(ports);
  // The pause before the first scrub of a process is short. The later ones grow with the store.
  await nodes.kill([node]);
  nodes.start(node);
  await directoryOf(node, REPAIR);
  await nodes.allowRepair(node, async () => {
    await damageManifest(node);
    await untilLine(node, REPAIRED, REPAIR);
  });
  return true;
}

/** Picks a node. If one more repair would stop it as a failing disk, it first gets an empty one. */
async function pickRepairable(ports: FaultPorts): Promise<ProcessNode> {
  const node = pick(ports.random, ports.testbed.nodes.all);
  if (isOneRepairTooMany(await readRepairs(nodeFiles, node.dataDir), Date.now())) await wipe(ports, node);
  return node;
}

/**
 * Kills the node, harms its files, and starts it again. In half of the cases, some node crashes soon afterwards. Waits until
 * the node is a voter, and returns whether it has replaced itself. `harm` returns a description.
 */
async function restartAfter(ports: FaultPorts, node: ProcessNode, harm: () => Promise<string>): Promise<boolean> {
  const { random, testbed, pause } = ports;
  const { nodes } = testbed;
  const before = await directoryOf(node, REPAIR);
  await nodes.kill([node]);
  testbed.log(`${node.name}: ${await harm()}`);
  await nodes.allowRepair(node, async () => {
    nodes.start(node);
    if (nextInt(random, 0, 1) === 0) {
      await pause(500, 3_000);
      const crashed = pick(random, nodes.all);
      testbed.log(`${crashed.name} crashes during the repair`);
      await nodes.kill([crashed]);
      nodes.start(crashed);
    }
    await untilVoter(nodes.cluster, node, REPAIR);
  });
  const isReplaced = (await directoryOf(node)) !== before;
  testbed.log(`${node.name} ${isReplaced ? 'has replaced itself' : 'is unharmed'}`);
  return isReplaced;
}

/** Flips up to three bits in one random file of a stopped node, and returns a description. */
async function flipBits(directory: string, random: Random): Promise<string> {
  const files: { readonly name: string; readonly size: number }[] = [];
  for (const name of (await readdir(directory, { recursive: true })).sort()) {
    const found = await stat(join(directory, name));
    if (found.isFile() && found.size > 0 && !name.startsWith(SET_ASIDE_FOLDER)) files.push({ name, size: found.size });
  }
  const { name, size } = pick(random, files);
  const offsets = Array.from({ length: nextInt(random, 1, 3) }, () => nextInt(random, 0, size - 1));
  for (const offset of offsets) await flipBit(join(directory, name), offset, nextInt(random, 0, 7));
  return `flipped ${name} at ${offsets.join(', ')} of ${size}`;
}
