/** The read-only calls of the JSON API, on the node that served the page. */
import type { Activity } from './activity-report.js';
import type { GetHistoryRequest, ListQuery } from '../generated/v1.js';
import { encodeEnvelope, EnvelopeReader } from './envelopes.js';
import type {
  Domain,
  Freshness,
  HistoryResponse,
  ListResponse,
  ListSchedulesResponse,
  ListSemaphoresResponse,
  Status,
  WatchResponse,
} from './types.js';

/** GetStatus waits up to 2 s for a silent member, and a read waits as long for a leader. */
const TIMEOUT_MS = 6_000;
/** An idle watch gets a message every 10 s, so a longer silence means a dead connection. */
const WATCH_SILENCE_MS = 25_000;

interface ConnectError {
  readonly code?: string;
  readonly message?: string;
}

/** An error that the node returned. Any other error of a call means that the node did not respond. */
export class ApiError extends Error {
  /** The Connect code, such as `permission_denied`. */
  readonly code: string;

  constructor({ code = 'unknown', message = code }: ConnectError) {
    super(message);
    this.code = code;
  }
}

/** Whether the access rules rejected a call. A retry would only add to the audit log. */
export function isDenial(error: unknown): error is ApiError {
  // No token helps if the node rejects the headers that a proxy sends.
  if (!(error instanceof ApiError) || /^the (?:Host|Origin) header /.test(error.message)) return false;
  return error.code === 'permission_denied' || error.code === 'unauthenticated';
}

/** The parameters of List. */
export interface ListRequest {
  readonly prefix: string;
  readonly pageSize: number;
  readonly pageToken: string;
  readonly freshness: Freshness;
  readonly query?: ListQuery;
}

/** A client of the page's own node. All paths are relative, so the page also works below a proxy's path prefix. */
export class Api {
  readonly #authorization: Readonly<Record<string, string>>;

  constructor(bearerToken: string | undefined) {
    this.#authorization = bearerToken === undefined ? {} : { authorization: `Bearer ${bearerToken}` };
  }

  status(allMembers: boolean, signal: AbortSignal): Promise<Status> {
    return this.#json('fencepost.v1.ClusterService/GetStatus', { allMembers }, signal);
  }

  activity(signal: AbortSignal): Promise<Activity> {
    return this.#json('dashboard/activity.json', undefined, signal);
  }

  list(request: ListRequest, signal: AbortSignal): Promise<ListResponse> {
    return this.#json('fencepost.v1.LeaseService/List', request, signal);
  }

  semaphores(prefix: string, pageToken: string, signal: AbortSignal): Promise<ListSemaphoresResponse> {
    return this.#json('fencepost.v1.ClusterService/ListSemaphores', { prefix, pageToken }, signal);
  }

  schedules(prefix: string, pageToken: string, signal: AbortSignal): Promise<ListSchedulesResponse> {
    return this.#json('fencepost.v1.LeaseService/ListSchedules', { prefix, pageToken }, signal);
  }

  history(request: GetHistoryRequest, signal: AbortSignal): Promise<HistoryResponse> {
    return this.#json('fencepost.v1.ClusterService/GetHistory', request, signal);
  }

  async get(domain: string, freshness: Freshness, signal: AbortSignal): Promise<Domain> {
    return (await this.#json<{ domain: Domain }>('fencepost.v1.LeaseService/Get', { domain, freshness }, signal))
      .domain;
  }

  /** Yields the messages of a watch. Leaving the loop closes the connection. */
  async *watch(prefix: string, startRevision: number, signal: AbortSignal): AsyncGenerator<WatchResponse> {
    const stream = new AbortController();
    const close = (): void => {
      stream.abort();
    };
    let silence = setTimeout(close, WATCH_SILENCE_MS);
    try {
      const response = await fetch('fencepost.v1.LeaseService/Watch', {
        method: 'POST',
        headers: { ...this.#authorization, 'content-type': 'application/connect+json' },
        body: encodeEnvelope({ prefix, startRevision: String(startRevision) }),
        signal: AbortSignal.any([signal, stream.signal]),
      });
      if (!response.ok || response.body === null) throw await errorOf(response);
      const chunks = response.body.getReader();
      const envelopes = new EnvelopeReader();
      for (let chunk = await chunks.read(); !chunk.done; chunk = await chunks.read()) {
        clearTimeout(silence);
        silence = setTimeout(close, WATCH_SILENCE_MS);
        for (const { last, json } of envelopes.read(chunk.value)) {
          signal.throwIfAborted();
          if (last) throw new ApiError((json as { error?: ConnectError }).error ?? { message: 'the watch ended' });
          yield json as WatchResponse;
        }
      }
    } finally {
      clearTimeout(silence);
      close();
    }
  }

  async #json<T>(path: string, request: object | undefined, signal: AbortSignal): Promise<T> {
    const headers = {
      'content-type': 'application/json',
      'connect-timeout-ms': String(TIMEOUT_MS),
    };
    const response = await fetch(path, {
      ...(request === undefined
        ? { headers: this.#authorization }
        : { method: 'POST', headers: { ...this.#authorization, ...headers }, body: JSON.stringify(request) }),
      signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]),
    });
    if (!response.ok) throw await errorOf(response);
    const json = (await response.json()) as T;
    signal.throwIfAborted();
    return json;
  }
}

/** A proxy in front of the node may respond with a body that is not JSON. */
async function errorOf(response: Response): Promise<ApiError> {
  const body = (await response.json().catch(() => undefined)) as ConnectError | undefined;
  return new ApiError(body ?? { message: `HTTP status ${response.status}` });
}
