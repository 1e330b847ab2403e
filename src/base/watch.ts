/** The `Watch` call as plain data. The comments in `proto/fencepost/v1/lease.proto` are the reference. */
import type { EndedView, Header, LeaseRef, LeaseView } from './api.js';
import type { Domain } from './ids.js';
import type { Revision } from './revision.js';

/** A validated request for watch events. */
export interface WatchCall {
  /** A byte prefix of the domain names; '' matches every domain. */
  readonly prefix: string;
  /** The first revision of interest; 0 means from now on. */
  readonly startRevision: Revision;
}

/** One watch event, with the revision that caused it. */
export type ChangeView = { readonly revision: Revision } & (
  | { readonly type: 'granted'; readonly lease: LeaseView }
  /** `currentToken` is the token of the domain's lease after this same revision, or 0 if there was no handoff. */
  | {
      readonly type: 'ended';
      readonly ended: EndedView & { readonly lease: LeaseRef };
      /** The leader's wall clock when it proposed the entry, or 0 if the node does not report it. Informational only. */
      readonly atUnixMs: number;
    }
  /** The number of waiters for a domain or semaphore is now `queueLength`. */
  | { readonly type: 'queueChanged'; readonly domain: Domain; readonly queueLength: number }
);

/** One message of a watch. After it, the watcher has every event up to the revision in the message's header. */
export type WatchUpdate =
  /** At least one event, oldest first. */
  | { readonly type: 'events'; readonly events: readonly ChangeView[] }
  | { readonly type: 'progress' }
  /** The final message: the requested revision is before `oldest`, the oldest revision that is still available. */
  | { readonly type: 'compacted'; readonly oldest: Revision };

/** An update with its header. */
export interface WatchMessage {
  readonly header: Header;
  readonly update: WatchUpdate;
}

/** A message as a client decodes it. Its payload is undefined if this version does not know the kind. */
export interface DecodedWatchMessage {
  readonly header: Header;
  readonly update: WatchUpdate | undefined;
}
