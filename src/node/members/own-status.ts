import type { GetStatusAnswer } from '../../base/api.js';
import { assert } from '../../base/assert.js';
import { listedMembers } from '../../replica/membership/current.js';
import { localResult } from '../../replica/requests/local-responses.js';
import type { Context } from '../../replica/state.js';
import type { ListedMember } from '../../replica/types.js';

/** Returns the response that this node would give to GetStatus now. */
export function ownStatus(context: Readonly<Context>): GetStatusAnswer {
  const result = localResult(context, { type: 'getStatus' });
  assert(result?.type === 'answer' && result.answer.type === 'getStatus', 'the replica did not report its status');
  return result.answer;
}

/** Returns the other nodes of the current configuration. A node that is being replaced is listed twice there. */
export function otherNodes(context: Readonly<Context>): ListedMember[] {
  const others = listedMembers(context).filter(({ node }) => node !== context.options.self.node);
  return [...new Map(others.map((member) => [member.node, member])).values()];
}
