/** The gate runs the simulator at idle priority, where a healthy seed can wait minutes for a core. */
import { readFileSync } from 'node:fs';

/** How long the process has waited for a core. Only Linux reports it. */
function starvedMs(pid: number | undefined): number {
  try {
    const [, waitedNs] = readFileSync(`/proc/${String(pid)}/schedstat`, 'utf8').split(' ');
    return Number(waitedNs) / 1e6;
  } catch {
    return 0;
  }
}

/** Calls `onHang` after `limitMs`, without counting the process's waits for a core. Returns a function that cancels. */
export function startHangTimer(pid: number | undefined, limitMs: number, onHang: () => void): () => void {
  const now = (): number => performance.now() - starvedMs(pid);
  const deadline = now() + limitMs;
  let timer = setTimeout(check, limitMs);
  function check(): void {
    const leftMs = deadline - now();
    if (leftMs > 0) timer = setTimeout(check, leftMs);
    else onHang();
  }
  return () => {
    clearTimeout(timer);
  };
}
