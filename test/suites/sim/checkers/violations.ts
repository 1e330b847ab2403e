/**
 * The violation codes that mean real harm to a user or to Raft, however the product is implemented. Every other check
 * restates one design rule, so it detects that rule's removal whether or not the removal does harm.
 */
export const HARM: ReadonlySet<string> = new Set([
  ...['ES', 'LM', 'LC', 'SMS', 'CQ', 'MONO', 'ORDER', 'NOCRASH'],
  // Durable data survives a restart, and a node with an undamaged disk starts.
  ...['DUR', 'DAMAGE', 'REFUSED'],
  // The client history is consistent with a single lease table.
  ...['LINEAR', 'ANSWER', 'LEASE', 'PHANTOM', 'REVIVED', 'ONCE'],
  ...['TOKEN', 'SHARED', 'STALE', 'REREAD', 'OVERLAP', 'EARLY', 'TAKEOVER', 'ROLLBACK', 'LOWER'],
  ...['LIVE', 'STUCK', 'BOUND', 'LEAK', 'SIZE', 'STORM', 'KEEP', 'GAP'],
]);

/** The violation codes that still count after a rollback of all directories, which erases part of the history. */
export const AFTER_ROLLBACK: ReadonlySet<string> = new Set([
  'ROLLBACK',
  'LOWER',
  'REREAD',
  'ADVANCE',
  'NOBODY',
  'NOCRASH',
  'LIVE',
]);
