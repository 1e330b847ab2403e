/** Packs the items of internal commands into entries of bounded size. */
import { MAX_INTERNAL_COMMAND_BYTES } from '../../base/limits.js';

/**
 * Splits `items` into batches of at most {@link MAX_INTERNAL_COMMAND_BYTES}; a larger item gets its own batch. `sizeOf`
 * estimates the bytes of an item that follows `before`, which is undefined for the first item of a batch.
 */
export function* batches<T>(items: readonly T[], sizeOf: (item: T, before: T | undefined) => number): Generator<T[]> {
  let batch: T[] = [];
  let bytes = 0;
  for (const item of items) {
    let size = sizeOf(item, batch.at(-1));
    if (bytes + size > MAX_INTERNAL_COMMAND_BYTES && batch.length > 0) {
      yield batch;
      batch = [];
      bytes = 0;
      size = sizeOf(item, undefined);
    }
    batch.push(item);
    bytes += size;
  }
  if (batch.length > 0) yield batch;
}

/** Estimates the bytes of an item that consists of a domain and a few numbers. */
export function itemBytes({ domain }: { readonly domain: string }): number {
  return 24 + domain.length;
}
