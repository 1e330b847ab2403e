/** Damages the data directory of a real node, and follows its repair. */
import { open, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nextInt, type Random } from '../../../src/base/random.js';
import { DATABASE } from '../../../src/server/storage/directory.js';
import { fileName, liveLogs, Manifest } from '../../../src/server/storage/leveldb/manifest.js';
import { intactPrefix } from '../../../src/server/storage/leveldb/record-file.js';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { type Polling, until } from '../until.js';
import type { ProcessCluster } from './cluster.js';

/** The audit line of a node that has repaired itself. */
export const REPAIRED = 'data directory repaired';
/** The audit line of a node that has opened or received a member's data. */
export const STARTED = 'started as a cluster member';

/** This byte lies in the first record of a write-ahead log or a MANIFEST, which later writes have made durable. */
const IN_FIRST_RECORD = 10;

/** Flips one bit in place, so that a process that has the file open or mapped sees the change. */
export async function flipBit(path: string, offset: number, bit = 0): Promise<void> {
  const file = await open(path, 'r+');
  try {
    const { buffer } = await file.read(Buffer.alloc(1), 0, 1, offset);
    await file.write(Uint8Array.of(buffer.readUInt8() ^ (1 << bit)), 0, 1, offset);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Flips a bit that the node's next start must find: in a table, or in the write-ahead log if there is no table yet. */
export async function damageData({ dataDir }: ProcessNode, random: Random): Promise<void> {
  const database = join(dataDir, DATABASE);
  const manifest = new Manifest(await readFile(join(database, 'CURRENT')));
  const edits = await readFile(join(database, manifest.name));
  manifest.read(edits.subarray(0, intactPrefix(edits, manifest.name).length));
  const tables = [...manifest.tables];
  if (tables.length === 0) {
    const [log = ''] = liveLogs(manifest, await readdir(database));
    return flipBit(join(database, log), IN_FIRST_RECORD, nextInt(random, 0, 7));
  }
  const [number = 0, size = 0] = tables[nextInt(random, 0, tables.length - 1)] ?? [];
  // A table ends with padding, which has no checksum.
  const offset = nextInt(random, 0, Math.floor(size / 2));
  return flipBit(join(database, fileName(number, 'ldb')), offset, nextInt(random, 0, 7));
}

/** Flips a bit that a busy node's next scrub must find. LevelDB might delete any file but the MANIFEST before then. */
export async function damageManifest({ dataDir }: ProcessNode): Promise<void> {
  const database = join(dataDir, DATABASE);
  const { name } = new Manifest(await readFile(join(database, 'CURRENT')));
  await flipBit(join(database, name), IN_FIRST_RECORD);
}

/** Returns the fields of each line with this message that the node has logged since its process started. */
export function linesOf({ log }: ProcessNode, message: string): Record<string, unknown>[] {
  const lines = log.split('\n').slice(0, -1);
  return lines
    .filter((line) => line.includes(`"${message}"`))
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

/** Waits for a line with this message, and returns the fields of the latest one. */
export function untilLine(node: ProcessNode, message: string, polling?: Polling): Promise<Record<string, unknown>> {
  const latest = (): Record<string, unknown> | undefined => {
    const line = linesOf(node, message).at(-1);
    if (line !== undefined || node.child !== undefined) return line;
    throw new Error(`${node.name} has exited without logging "${message}"\n${node.log.slice(-2_000)}`);
  };
  return until(`${node.name} to log "${message}"`, latest, { everyMs: 50, more: () => node.log, ...polling });
}

/** Waits until the node's process runs as a member, and returns the id of its directory. */
export async function directoryOf(node: ProcessNode, polling?: Polling): Promise<unknown> {
  return (await untilLine(node, STARTED, polling))['directory'];
}

/** Waits until every node lists only voters, one for each node, and lists `node` with the directory that it runs on. */
export async function untilVoter(cluster: ProcessCluster, node: ProcessNode, polling?: Polling): Promise<void> {
  const directory = await directoryOf(node, polling);
  const agrees = async (each: ProcessNode): Promise<boolean> => {
    const { members = [] } = (await cluster.status(each).catch(() => undefined)) ?? {};
    const isComplete = members.length === cluster.nodes.length && members.every(({ voter }) => voter);
    return isComplete && members.some((member) => member.node === node.name && member.directory === directory);
  };
  const allAgree = async (): Promise<boolean> => !(await Promise.all(cluster.nodes.map(agrees))).includes(false);
  await until(`${node.name} to be a voter`, allAgree, { everyMs: 100, more: () => cluster.logs(), ...polling });
}
