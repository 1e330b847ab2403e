/** One interface over every store of fences, for the fixture writer and for the tests. */
import { readFile, writeFile } from 'node:fs/promises';
import type { FencedLease, Outcome } from 'fencepost/guard/postgres';
import { outcomeOf } from '../../../../src/guard/core/fenced.js';
import type { Build } from '../build.js';
import type { StoredFence } from '../manifest.js';

/** A guard that protects one string for each domain. */
export interface Guard {
  /** `domain`: one fence for each domain. `row`: a fence in each row, without the incarnation. */
  readonly layout: 'domain' | 'row';
  write(lease: FencedLease, value: string): Promise<Outcome<unknown>>;
  read(domain: string): Promise<unknown>;
}

/** A running store. It is empty until `create` or `restore` is called. */
export interface Store extends AsyncDisposable {
  /** The value for `fencepost fence migrate --at`. Only stores with a schema have one. */
  readonly address?: string;
  /** Creates what a user creates before the first guarded write. */
  create(): Promise<void>;
  /** Saves the whole contents. The store is not written to afterwards, except by `probe`. */
  save(folder: string): Promise<void>;
  restore(folder: string): Promise<void>;
  guards(): Promise<readonly Guard[]>;
  /** Stores what this kind keeps besides fences, under the lease of an existing fence. */
  addExtras?(lease: FencedLease): Promise<void>;
  /** Exercises what `addExtras` stored and returns the results as JSON. It may consume them, so it runs only once. */
  probe?(lease: FencedLease): Promise<object>;
}

/** A kind of store. */
export interface StoreKind {
  /** Its folder in a fixture, and its key in the manifest. */
  readonly name: string;
  /** Whether `fencepost fence migrate` has a schema to update. */
  readonly migrates?: boolean;
  /** The folder with the SQL files of its schema, if the store is saved as a dump. */
  readonly schemaFolder?: string;
  /** What this machine lacks to run it, if anything. */
  readonly missing: string | undefined;
  /** Starts a store whose guards come from `build`, and write through `call`. */
  start(build: Build): Promise<Store>;
}

/** The lease that a stored fence was raised with. */
export function leaseOf({ domain, token, cluster, incarnation }: StoredFence): FencedLease {
  return { domain, token: BigInt(token), cluster, incarnation };
}

/** Writes JSON that is readable in a review. */
export async function writeJson(file: string, value: unknown): Promise<void> {
  await writeFile(file, `${JSON.stringify(value, undefined, 2)}\n`);
}

/** Reads what {@link writeJson} wrote. */
export async function readJson(file: string): Promise<unknown> {
  return JSON.parse(await readFile(file, 'utf8'));
}

/** Returns the outcome of a row guard or a dispatcher. Today's throw a rejection, and those of 0.8.0 return it. */
export async function outcomeInAnyRelease<T>(call: Promise<Outcome<T>>): Promise<Outcome<T>> {
  const outcome = await outcomeOf(call);
  return outcome.status === 'applied' ? outcome.value : outcome;
}
