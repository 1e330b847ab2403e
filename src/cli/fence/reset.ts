import type { FenceStore, ResetRequest } from '../../guard/admin/store.js';
import { EXIT, type Io } from '../io.js';
import { print } from '../print.js';
import { printableJson } from '../printable.js';
import { toned } from '../table.js';
import { noFence } from './show.js';
import { fenceJson } from './views.js';

/** `fence reset <domain> <token> --note TEXT`. */
export async function reset(store: FenceStore, request: ResetRequest, io: Io, json: boolean): Promise<number> {
  const { domain, token, note } = request;
  const before = await store.reset(request);
  if (before === undefined) {
    if (json) io.out(printableJson({ reset: false, domain, before: null, after: null }));
    else io.err(`fence reset: ${noFence(domain)}`);
    return EXIT.no;
  }
  // The old `raisedAt` does not apply to the new token.
  const after = { ...before, token, incarnation: request.incarnation ?? before.incarnation, raisedAt: undefined };
  print(io, json, { reset: true, domain, before: fenceJson(before), after: fenceJson(after), note }, [
    ['reset', { text: 'yes', tone: 'good' }],
    ['domain', domain],
    ['before', String(before.token)],
    ['now', String(token)],
    ['issuer', before.issuer ?? '-'],
    ['incarnation', after.incarnation ?? '-'],
    ['note', note],
  ]);
  if (!json && token < before.token)
    io.err(toned(`holders of tokens from ${token} to ${before.token} can write again`, 'bad', io.colour));
  return EXIT.ok;
}
