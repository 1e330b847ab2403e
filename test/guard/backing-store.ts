/** The stores behind a test service: one in the service's memory and one in a LevelDB that the service owns. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import type { Between } from '../../src/guard/conformance/index.js';
import type { Fence } from '../../src/guard/core/fence.js';
import type { FencedLease, Outcome } from '../../src/guard/core/types.js';
import { levelFence } from '../../src/guard/leveldb.js';
import { memoryFence } from '../../src/guard/memory.js';
import { OBSERVED, observed } from './outcomes.js';

/** A requested change to this item in every lease's domain. An undefined `value` deletes the item. */
export interface Change {
  readonly item: string;
  readonly value: string | undefined;
  readonly between: Between;
}

/** The store of a service, together with its guard. */
export interface BackingStore {
  open(lease: FencedLease): Promise<Outcome<unknown>>;
  run(leases: readonly FencedLease[], change: Change): Promise<Outcome<unknown>>;
  read(domain: string, item: string): Promise<string | undefined>;
  fence(domain: string): Promise<Fence | undefined> | Fence | undefined;
  allowIssuer(domain: string, cluster: string): unknown;
  reset(lease: FencedLease): unknown;
  close(): Promise<void>;
  /** Set only if the data outlives the process. */
  readonly directory?: string;
  /** Forces a LevelDB compaction, which drops deleted and overwritten data. */
  compact?(): Promise<void>;
}

function rowOf(domain: string, item: string): string {
  return `${domain} ${item}`;
}

export function memoryStore(): BackingStore {
  const rows = new Map<string, string>();
  const guard = memoryFence(rows, OBSERVED);
  return {
    ...guard,
    open: (lease) => observed(() => guard.fenced(lease, () => undefined)),
    run: (leases, { item, value, between }) =>
      observed(() =>
        guard.fenced(leases, async (act) => {
          await between();
          await act((data) => {
            for (const { domain } of leases) {
              if (value === undefined) data.delete(rowOf(domain, item));
              else data.set(rowOf(domain, item), value);
            }
          });
        }),
      ),
    read: (domain, item) => Promise.resolve(rows.get(rowOf(domain, item))),
    close: () => Promise.resolve(),
  };
}

export async function levelStore(directory: string): Promise<BackingStore> {
  const db = new ClassicLevel(directory);
  await db.open();
  const guard = levelFence(db, OBSERVED);
  return {
    ...guard,
    open: (lease) => observed(() => guard.fenced(lease, () => undefined)),
    run: (leases, { item, value, between }) =>
      observed(() =>
        guard.fenced(leases, async (data) => {
          for (const { domain } of leases) {
            if (value === undefined) data.del(rowOf(domain, item));
            else data.put(rowOf(domain, item), value);
          }
          await between();
        }),
      ),
    read: (domain, item) => db.get(rowOf(domain, item)),
    close: () => db.close(),
    directory,
    compact: () => db.compactRange('', '\u{10ffff}'),
  };
}

/** Creates a LevelDB store in a temporary directory, which {@link discard} deletes. */
export async function freshLevelStore(): Promise<BackingStore> {
  return levelStore(await mkdtemp(join(tmpdir(), 'fencepost-conformance-')));
}

export async function discard(store: BackingStore): Promise<void> {
  await store.close();
  if (store.directory !== undefined) await rm(store.directory, { recursive: true, force: true });
}
