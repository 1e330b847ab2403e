/** The state that the URL's fragment holds, so that a view can be bookmarked and shared. */

/** An empty string means that the part is not set. */
export interface Route {
  /** The prefix that the server filters by. */
  readonly prefix: string;
  /** A part of a domain or holder, which the page scans for. */
  readonly contains: string;
  /** The selected domain. */
  readonly domain: string;
}

/** Parses a fragment such as `#prefix=orders/`. Unknown parts are ignored. */
export function parseRoute(hash: string): Route {
  const parts = new URLSearchParams(hash.replace(/^#/, ''));
  const part = (name: keyof Route): string => parts.get(name) ?? '';
  return { prefix: part('prefix'), contains: part('contains'), domain: part('domain') };
}

/** Returns the fragment of `route`, with its `#`. Slashes stay readable. */
export function hashOf({ prefix, contains, domain }: Route): string {
  const parts = Object.entries({ prefix, contains, domain }).filter(([, value]) => value !== '');
  // A bare `#` would scroll to the top.
  return `#${new URLSearchParams(parts).toString().replaceAll('%2F', '/') || 'all'}`;
}
