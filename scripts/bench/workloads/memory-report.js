/** Preloaded into a benchmark node. On each IPC message, it collects garbage and reports the memory usage. */

const { gc } = /** @type {{ gc?: () => void }} */ (globalThis);
if (gc === undefined) throw new Error('run with --expose-gc');

process.on('message', () => {
  // The second collection frees the objects that the first one finalized.
  gc();
  gc();
  process.send?.(process.memoryUsage());
});
// The IPC channel must not keep the node alive.
process.channel?.unref();
