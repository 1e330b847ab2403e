/**
 * Checks forwarded calls at the leader. The member that received a call has checked it already, but its access file
 * may be older, or it may have none. The leader trusts that member to name the principal; a token is never forwarded.
 */
import { failure, type Failure } from '../../base/errors.js';
import type { NodeId } from '../../base/ids.js';
import type { PeerPort } from '../../replica/ports.js';
import type { Leadership } from '../../replica/state.js';
import type { CallId, Event, Principal } from '../../replica/types.js';
import { type AccessControl, isLongPoll } from '../../server/access/access-control.js';
import type { Identity } from '../../server/access/identity.js';

/** The parts of the node that the check uses. */
export interface ForwardedPorts {
  /** Returns undefined while this node does not lead. */
  readonly leadership: () => Leadership | undefined;
  readonly peers: () => PeerPort;
  readonly dispatch: (event: Event) => void;
}

/**
 * Returns the function that passes the transport's events to `dispatch`, except for denied calls. A change of the
 * policy also ends the forwarded long polls that it denies.
 */
export function checkForwarded(
  control: AccessControl,
  { leadership, peers, dispatch }: ForwardedPorts,
): (event: Event) => void {
  const deny = (to: NodeId, id: CallId, denial: Failure): void => {
    peers().perform({ type: 'forwardResult', to, id, result: { type: 'failure', failure: denial } });
  };
  control.onChange(() => {
    for (const { origin, principal, call } of leadership()?.requests.values() ?? []) {
      if (origin.type === 'own' || !isLongPoll(call)) continue;
      const denial = control.check(identityOf(principal, origin.node), call);
      if (denial === undefined) continue;
      dispatch({ type: 'forwardCancelled', from: origin.node, id: origin.id });
      deny(origin.node, origin.id, { ...denial, outcome: 'unknown' });
    }
  });
  return (event) => {
    if (event.type === 'forwarded') {
      const denial = control.check(identityOf(event.principal, event.from), event.call);
      if (denial !== undefined) {
        deny(event.from, event.id, denial);
        return;
      }
    }
    dispatch(event);
  };
}

function identityOf(principal: Principal, node: NodeId): Identity {
  const from = `node:${node}`;
  if (principal.authenticated) return { principal, from };
  const problem = `the leader has an access file, and node ${node} has none to identify clients`;
  return { principal, from, lapse: () => failure('UNAUTHENTICATED', problem) };
}
