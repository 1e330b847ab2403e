/**
 * A holder's node falls silent, and its load balancer sends the next `picks` connections there too. A client that dials
 * once for each overdue renewal keeps a lease of this TTL, as the Go client of 0.6.0 did. In 0.7.0, only TypeScript's did,
 * and only if the balancer forwarded the handshake.
 */
export const SURVIVED_PICKS = [
  { ttlMs: 6_000, picks: 2 },
  { ttlMs: 8_000, picks: 2 },
  { ttlMs: 10_000, picks: 2 },
  { ttlMs: 15_000, picks: 3 },
  { ttlMs: 30_000, picks: 6 },
] as const;
