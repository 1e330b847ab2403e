/** One request of a holder to the fenced resource. */

/** What came of it. `failed`: the resource is being restarted, and whether it wrote is unknown. */
type Status = 'applied' | 'stale' | 'rejected' | 'failed';

/** Gives up after `limitMs`: on Node 20 the first `fetch` of a process never settles when its connection is closed at once. */
export async function askResource(url: string, body: string, limitMs: number): Promise<Status> {
  try {
    const response = await fetch(url, { method: 'POST', body, signal: AbortSignal.timeout(limitMs) });
    return response.ok ? ((await response.json()) as { status: Status }).status : 'failed';
  } catch {
    return 'failed';
  }
}
