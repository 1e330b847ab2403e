/**
 * The audit log. Expiries and operators' changes are always logged; grants and releases are optional. The
 * leader that applies the entry writes the line. A request id is a bearer secret, so lines contain only its digest.
 */
import { assert } from '../../base/assert.js';
import { digestHex, digestString } from '../../base/digest.js';
import { CRASH_END } from '../../base/lifeline.js';
import type { Revision } from '../../base/revision.js';
import type { Command, CommandOf } from '../lease/commands.js';
import type { Applied, Lease, Result } from '../lease/types.js';
import { formatLimits } from './limits.js';
import { type Context, log } from './state.js';
import type { LogFields } from './types.js';

/** Writes the audit lines for the entry at `revision`. */
export function audit(context: Context, command: Command | undefined, applied: Applied, revision: Revision): void {
  const { auditGrants, auditReleases } = context.options;
  const cause = command?.type === 'expire' && command.crashed ? CRASH_END : undefined;
  for (const { lease, reason } of applied.ended) {
    switch (reason) {
      case 'expired':
        auditLease(context, 'lease expired', lease, { reason, ...cause, revision });
        break;
      case 'force_released': {
        const { by, note } = command?.type === 'forceRelease' ? command : { by: '', note: '' };
        auditLease(context, 'lease force-released', lease, { reason, by, note, revision });
        break;
      }
      // `left_queue` means that an EndWait revoked a grant before any client learned of it.
      case 'released':
      case 'withdrawn':
      case 'left_queue':
        if (auditReleases) auditLease(context, 'lease released', lease, { reason, revision }, true);
        break;
      case 'earlier_history':
        // No entry ends a lease with this reason.
        break;
    }
  }
  if (command?.type === 'forceRelease' && applied.opened.length > 0) {
    const fields = { domain: command.domain, by: command.by, note: command.note, revision };
    log(context, 'audit', 'cool-down ended', fields);
  }
  if (command?.type === 'limits') auditLimitsChange(context, command, applied.result, revision);
  if (command?.type === 'changeSemaphore') auditSemaphoreChange(context, command, applied.result, revision);
  if (command?.type === 'changeSchedule') auditScheduleChange(context, command, applied.result, revision);
  if (!auditGrants) return;
  for (const lease of applied.granted) {
    const reason = command?.type === 'acquire' && command.requestId === lease.requestId ? 'acquired' : 'handoff';
    auditLease(context, 'lease granted', lease, { reason, revision, ttlMs: lease.ttlMs }, true);
  }
}

/** Logs each limit, with its previous value if it changed. */
function auditLimitsChange(context: Context, { by }: CommandOf<'limits'>, result: Result, revision: Revision): void {
  assert(result.type === 'limitsChanged', () => `a limits command had the result ${result.type}`);
  const [before, after] = [formatLimits(result.before), formatLimits(result.after)];
  const changes = Object.entries(after).map(([name, now]) => {
    const was = before[name] ?? '';
    return [name, was === now ? now : `${was} -> ${now}`] as const;
  });
  const fields = { ...Object.fromEntries(changes), by, revision };
  log(context, 'audit', 'limits changed', fields);
}

function auditSemaphoreChange(
  context: Context,
  { name, action, slots, by }: CommandOf<'changeSemaphore'>,
  result: Result,
  revision: Revision,
): void {
  assert(result.type === 'semaphoreChanged', () => `a change of a semaphore had the result ${result.type}`);
  const { outcome, before } = result;
  if (outcome !== 'done' || before === undefined || before.slots === slots) return;
  const message = action === 'delete' ? 'semaphore deleted' : 'semaphore resized';
  const fields = { domain: name, slots: `${before.slots} -> ${slots}`, by, revision };
  log(context, 'audit', message, fields);
}

const SCHEDULE_MESSAGES = {
  trigger: 'run triggered',
  skip: 'run skipped',
  skip_all: 'all due runs skipped',
  delete: 'schedule deleted',
} as const;

function auditScheduleChange(
  context: Context,
  command: CommandOf<'changeSchedule'>,
  result: Result,
  revision: Revision,
): void {
  assert(result.type === 'scheduleChanged', () => `a change of a schedule had the result ${result.type}`);
  const { domain, action, dueAtUnixMs, by, note } = command;
  if (result.outcome === 'done')
    log(context, 'audit', SCHEDULE_MESSAGES[action], { domain, dueAtUnixMs, by, note, revision });
}

function auditLease(context: Context, message: string, lease: Lease, more: LogFields, detail = false): void {
  const { domain, token, holder, principal } = lease;
  const request = digestHex(digestString(lease.requestId));
  const fields = { domain, token, holder, principal, request, ...more };
  context.out.push({ type: 'log', level: 'audit', message, fields, detail });
}
