/** Starts on a data directory as a node would, and describes what it finds. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Loaded } from '../../../../src/core/replica/types.js';
import { inspectDirectory, prepareDirectory, SET_ASIDE_FOLDER } from '../../../../src/server/storage/directory.js';
import { storeGenesis } from '../../../../src/server/storage/initialize.js';
import { openStore, readMember } from '../../../../src/server/storage/open.js';
import { DirectoryRefused } from '../../../../src/server/storage/refused.js';
import { beginReplacement, replacementAfter } from '../../../../src/server/storage/replace.js';
import { EXPECTED, genesisFor, memberA } from '../fixtures.js';
import type { State } from './trace.js';

/** Throws if the directory is refused, unless it is retired or in the middle of a repair. */
export async function startOn(path: string): Promise<State> {
  const state = await start(path);
  const aside = join(path, SET_ASIDE_FOLDER);
  return existsSync(aside) ? { ...state, setAside: describeMember(await readMember(aside, EXPECTED)) } : state;
}

async function start(path: string): Promise<State> {
  let found;
  try {
    found = await inspectDirectory(path, EXPECTED);
  } catch (error) {
    if (!(error instanceof DirectoryRefused) || error.problem !== 'holds a repair that did not finish') throw error;
    await beginReplacement(path, EXPECTED, await replacementAfter(path, error, 3), 3);
    return { directory: 'unfinished repair' };
  }
  if (found.type !== 'member') {
    // The remains of an interrupted bootstrap must not hinder the next one.
    const directory = await prepareDirectory(path, EXPECTED);
    await storeGenesis(path, genesisFor(directory), memberA(directory));
    return { directory: found.type === 'new' ? `new ${found.directory}` : 'empty' };
  }
  const { directory } = found.identity;
  if (found.retired)
    return { directory: `retired ${directory}`, member: describeMember(await readMember(path, EXPECTED)) };
  const store = await openStore(path, EXPECTED);
  await store.close();
  return { directory: `member ${directory}`, member: describeMember(store.loaded) };
}

/** Returns the same text as `describe` in workload.mjs. The store's own checksums cover the remaining bytes. */
function describeMember({ hard, snapshot, entries, records }: Loaded): string {
  const log = entries.map(({ index, term, payload }) => `${index}/${term}/${payload.length}`);
  const tokens = records.reduce((sum, record) => sum + (record.type === 'domain' ? record.lease.token : 0), 0);
  return `term ${hard.term}, vote ${hard.vote?.node}, snapshot ${snapshot.index} (${records.length}/${tokens}), log ${log.join(' ')}`;
}
