/** The client library checker reports real violations and nothing else. */
import { describe, expect, it } from 'vitest';
import type { Attempt } from '../clients/attempts.js';
import { Coverage } from '../coverage.js';
import type { Violation } from '../observation.js';
import { acquireOf, attempt, DOMAIN, exchange, grant, rejection } from './exchanges.js';
import { LibraryChecker } from './library.js';

function setUp(): { library: LibraryChecker; faults: Violation[]; send: (n: number, seen?: number) => Attempt } {
  const faults: Violation[] = [];
  const report = (fault: Violation): void => {
    faults.push(fault);
  };
  const library = new LibraryChecker(report, new Coverage(), (client) => client === 'c1');
  const send = (n: number, seen = 1): Attempt => {
    const sent = attempt(acquireOf(n, seen), 10);
    library.sent(sent);
    return sent;
  };
  return { library, faults, send };
}

describe('the client library checker', () => {
  it('requires an acquire to carry a seen revision', () => {
    const { faults, send } = setUp();
    send(1, 5);
    expect(faults).toEqual([]);
    send(2, 0);
    expect(faults).toMatchObject([{ code: 'SEEN' }]);
  });

  it('requires the withdrawal of a request of unknown outcome', () => {
    const { library, faults, send } = setUp();
    library.dropped(send(1), true);
    library.finish();
    expect(faults).toMatchObject([{ code: 'ORPHAN' }]);
  });

  it('still requires the withdrawal after a retry returns held', () => {
    const { library, faults, send } = setUp();
    library.dropped(send(1), true);
    const { requestId } = acquireOf(1);
    const outcome = {
      type: 'notGranted',
      reason: 'held',
      current: undefined,
      queueLength: 0,
      coolDownLeftMs: 0,
    } as const;
    exchange(library, acquireOf(1), 20, 21, { type: 'acquire', requestId, outcome });
    library.finish();
    expect(faults).toMatchObject([{ code: 'ORPHAN' }]);
  });

  it('accepts a withdrawal, a response, or a call that was never sent', () => {
    const { library, faults, send } = setUp();
    library.dropped(send(1), true);
    library.sent(attempt({ type: 'withdraw', domain: DOMAIN, requestId: acquireOf(1).requestId }, 20));
    rejection(library, acquireOf(2), 30, 'NO_LEADER');
    library.dropped(send(3), false);
    library.dropped(send(4), true);
    grant(library, 4, 100, 40, 41);
    library.finish();
    expect(faults).toEqual([]);
  });

  it('requires nothing of a killed process or of a client that does not use the library', () => {
    const { library, faults, send } = setUp();
    library.dropped(send(1), true);
    library.killed('c1.1');
    const other = attempt(acquireOf(2, 0), 10, { client: 'r1' });
    library.sent(other);
    library.dropped(other, true);
    library.finish();
    expect(faults).toEqual([]);
  });
});
