const WARNING_INTERVAL_MS = 60_000;

/** Returns a function that emits at most one process warning a minute, so that a long backlog cannot flood the log. */
export function rareWarning(): (text: string) => void {
  let warnedAt = -Infinity;
  return (text) => {
    if (performance.now() - warnedAt < WARNING_INTERVAL_MS) return;
    warnedAt = performance.now();
    process.emitWarning(text);
  };
}
