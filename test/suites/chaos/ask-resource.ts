/** The guard's outcome, or `failed` when the resource is restarting. After `failed` the write may have been applied. */
type Status = 'applied' | 'stale' | 'rejected' | 'failed';

/** Sends one request to the fenced resource, and gives up after `limitMs`. */
export async function askResource(url: string, body: string, limitMs: number): Promise<Status> {
  try {
    const response = await fetch(url, { method: 'POST', body, signal: AbortSignal.timeout(limitMs) });
    return response.ok ? ((await response.json()) as { status: Status }).status : 'failed';
  } catch {
    return 'failed';
  }
}
