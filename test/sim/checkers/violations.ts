/**
 * The codes that say that something went wrong for a user or in Raft itself, however the product is built.
 * Every other check states one rule of the design once more, and so notices its removal whether or not anything comes of it.
 */
export const HARM: ReadonlySet<string> = new Set([
  ...['ES', 'LM', 'LC', 'SMS', 'CQ', 'MONO', 'ORDER', 'NOCRASH'],
  // What was durable is there after a start, and a sound disk starts.
  ...['DUR', 'DAMAGE', 'REFUSED'],
  // The history of the clients is that of one lease table.
  ...['LINEAR', 'ANSWER', 'LEASE', 'PHANTOM', 'REVIVED', 'ONCE'],
  ...['TOKEN', 'SHARED', 'STALE', 'OVERLAP', 'EARLY', 'TAKEOVER'],
  ...['LIVE', 'BOUND', 'LEAK', 'SIZE'],
]);
