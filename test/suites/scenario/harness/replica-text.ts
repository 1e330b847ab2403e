/** Formats entries and responses for the trace of a lease scenario. */
import type { Entry, Message } from '../../../../src/core/raft/types.js';
import type { CallResult } from '../../../../src/core/replica/types.js';
import { entryCodec } from '../../../../src/wire/record/command.js';

/** The name of a command in the trace language, which calls a ClearCheckpoint `void`. */
export function traceName({ type }: { readonly type: string }): string {
  return type === 'clearCheckpoint' ? 'void' : type;
}

/** Formats an entry as its command type followed by the domains that it names. */
export function commandText(entry: Entry): string {
  if (entry.kind !== 'command') return '';
  const command = entryCodec.decode(entry.payload);
  const domains =
    'domain' in command
      ? [command.domain]
      : 'leases' in command
        ? command.leases.map((each) => each.domain)
        : 'domains' in command
          ? command.domains.map((each) => each.domain)
          : [];
  return [traceName(command), ...domains].join('-');
}

/** Whether a message is a heartbeat, its reply or an empty append. These would flood the trace, so it omits them. */
export function isOmittedFromTrace(message: Message): boolean {
  const { type } = message;
  return type === 'heartbeat' || type === 'heartbeatReply' || (type === 'append' && message.entries.length === 0);
}

/** Formats a response in a few words. Tokens are relative to `base`. */
export function outcomeText(result: CallResult, base: number): string {
  if (result.type === 'notLeader') return 'notLeader';
  if (result.type === 'failure') return `failed ${result.failure.reason} ${result.failure.outcome}`;
  const { answer } = result;
  switch (answer.type) {
    case 'acquire':
      if (answer.outcome.type === 'granted') return `granted ${answer.outcome.lease.token - base}`;
      if (answer.outcome.type === 'queued') return `queued ${answer.outcome.position}`;
      return answer.outcome.type === 'ended' ? `ended ${answer.outcome.ended.reason}` : answer.outcome.reason;
    case 'renew':
      return answer.results.map((state) => (state.type === 'live' ? 'live' : `ended ${state.ended.reason}`)).join(' ');
    case 'verify':
      return answer.outcome.type === 'live' ? 'live' : `ended ${answer.outcome.ended.reason}`;
    case 'release':
      return answer.released ? 'released' : `ended ${answer.ended?.reason ?? ''}`;
    case 'get':
      return answer.lease === undefined ? 'free' : `held ${answer.lease.token - base}`;
    case 'list':
    case 'withdraw':
    case 'forceRelease':
    case 'transferLeadership':
    case 'changeLimits':
    case 'changeSemaphore':
    case 'listSemaphores':
    case 'changeSchedule':
    case 'listSchedules':
    case 'lifeline':
    case 'changeMembers':
    case 'getStatus':
    case 'getHistory':
    case 'getStateHash':
      return 'done';
  }
}
