/** Follows each attempt through the production admission layer, to record the revision of its response. */
import type { CallId, Principal } from '../../../../src/core/replica/types.js';
import { AccessControl } from '../../../../src/server/api/access/access-control.js';
import type { Caller, Identity } from '../../../../src/server/api/access/identity.js';
import { CallTable } from '../../../../src/server/api/admission/call-table.js';
import type { ResultReceiver } from '../../../../src/server/api/admission/call.js';
import { Operation } from '../../../../src/server/api/pipeline/operation.js';
import { principalOf } from '../clients/channel.js';
import { UNARY_ID } from './frames.js';
import { SimCall } from './incoming.js';

/** Each RPC has its own principal object, which the admission layer passes to the call table. */
const rpcs = new WeakMap<Principal, SimCall>();

/** Allows everything, like a node without an access file. */
export class TracingAccess extends AccessControl {
  override identify(caller: Caller): Identity | Promise<Identity> {
    const principal = principalOf(caller.peer.slice(0, caller.peer.lastIndexOf(':')));
    const identity = principal.authenticated ? { principal, from: '' } : super.identify(caller);
    if (caller instanceof SimCall && 'principal' in identity) rpcs.set(identity.principal, caller);
    return identity;
  }
}

/** Sets `respondedWith` of the attempts that {@link TracingAccess} has seen. */
export class TracingCallTable extends CallTable {
  override open(...[principal, timeoutMs, call, receiver, ...rest]: Parameters<CallTable['open']>): CallId {
    const attempt = rpcs.get(principal)?.attempts.get(receiver instanceof Operation ? receiver.id : UNARY_ID);
    const tracing: ResultReceiver = {
      onResult(header, result) {
        if (attempt !== undefined && result.type === 'answer')
          attempt.respondedWith = { incarnation: header.incarnation, revision: result.revision };
        receiver.onResult(header, result);
      },
    };
    return super.open(principal, timeoutMs, call, tracing, ...rest);
  }
}
