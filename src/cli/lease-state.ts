import type { LeaseRef, LeaseState } from '../base/api.js';
import { EXIT, type Io } from './io.js';
import { print } from './print.js';
import { endedJson, endedRows } from './views.js';

/** Prints the state of one lease, labelled `renewed` or `live`, and returns the exit code. */
export function showLeaseState(io: Io, json: boolean, label: string, lease: LeaseRef, state: LeaseState): number {
  switch (state.type) {
    case 'live':
      print(io, json, { [label]: true, domain: lease.domain, token: String(lease.token), ttlMs: state.ttlMs }, [
        [label, { text: 'yes', tone: 'good' }],
        ['domain', lease.domain],
        ['token', String(lease.token)],
        ['ttl', `${state.ttlMs} ms`],
      ]);
      return EXIT.ok;
    case 'ended':
      print(
        io,
        json,
        { [label]: false, domain: lease.domain, token: String(lease.token), ended: endedJson(state.ended) },
        [[label, { text: 'no', tone: 'bad' }], ...endedRows(state.ended)],
      );
      return EXIT.no;
  }
}
