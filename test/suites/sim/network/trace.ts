/** Formats Raft messages for the trace, in the notation of the scenario files but with node ids as names. */
import type { Entry, Message } from '../../../../src/core/raft/types.js';
import { KINDS, positionText } from '../../scenario/harness/text.js';

/** Returns a line such as `n1>n2 AE t3 prev 4@2 [2 3] commit 4`. Entries are shown by their terms. */
export function messageLine(message: Message): string {
  return `${message.from.node}>${message.to.node} ${KINDS[message.type]} t${message.term}${bodyText(message)}`;
}

function bodyText(m: Message): string {
  switch (m.type) {
    case 'preVote':
    case 'vote':
      return ` last ${positionText(m.last)}`;
    case 'preVoteReply':
    case 'voteReply':
      return m.granted ? ' yes' : ' no';
    case 'append':
      return ` prev ${positionText(m.prev)} [${termsText(m.entries)}] commit ${m.commit}`;
    case 'appendReply':
      return m.result.type === 'matched'
        ? ` proved ${m.result.index}`
        : ` conflict hint ${positionText(m.result.hint)}`;
    case 'heartbeat':
      return ` round ${m.round} commit ${m.commit}`;
    case 'heartbeatReply':
      return ` round ${m.round}`;
    case 'installSnapshot':
    case 'timeoutNow':
    case 'notMember':
      return '';
  }
}

function termsText(entries: readonly Entry[]): string {
  let text = '';
  for (const { term } of entries) text += text === '' ? String(term) : ` ${term}`;
  return text;
}
