/** Tests the production assertions: no domain is granted twice at one revision, no revision is skipped or repeated. */
import { describe, expect, it } from 'vitest';
import { AssertionFailed } from '../../../src/base/assert.js';
import type { Revision } from '../../../src/base/revision.js';
import { apply } from '../../../src/core/lease/apply.js';
import { end, finishUngranted, grant, setCheckpoint } from '../../../src/core/lease/mutate.js';
import type { Lease } from '../../../src/core/lease/types.js';
import { ASKED, domain, emptyState, granted, id, next, release, rev } from './kit.js';

describe('the revision of an entry', () => {
  it.each([0, 1, 3])('is rejected unless it is the next one (offset %i after 1)', (offset) => {
    const state = emptyState();
    next(state, undefined);
    expect(() => apply(state, { revision: rev(offset), term: 1 }, undefined)).toThrow(AssertionFailed);
    expect(state.revision).toBe(rev(1));
  });

  it('is also consumed by a no-op', () => {
    const state = emptyState();
    next(state, undefined);
    next(state, undefined);
    expect(granted(state, 'a', 1).token).toBe(rev(3));
  });
});

describe('a grant', () => {
  function lease(request: number, token: Revision): Lease {
    return { ...granted(emptyState(), 'a', request), token };
  }

  it('of a held domain fails', () => {
    const state = emptyState();
    granted(state, 'a', 1);
    state.revision = rev(2);
    expect(() => {
      grant(state, lease(2, rev(2)));
    }).toThrow(/while token \d+ is live/);
  });

  it('cannot end in the entry that made it', () => {
    const state = emptyState();
    state.revision = rev(1);
    const first = lease(1, rev(1));
    grant(state, first);
    expect(() => {
      end(state, first, ASKED, 'released');
    }).toThrow(/not after its grant/);
  });

  it('with the token of an ended lease fails', () => {
    const state = emptyState();
    const first = granted(state, 'a', 1);
    next(state, release(first));
    state.revision = first.token;
    expect(() => {
      grant(state, lease(2, first.token));
    }).toThrow(/is granted at \d+ a second time/);
  });

  it('with a token that is not the revision fails', () => {
    const state = emptyState();
    state.revision = rev(2);
    expect(() => {
      grant(state, lease(1, rev(1)));
    }).toThrow(/has token/);
  });

  it.each(['live', 'over'])('to a request that was already granted fails (%s)', (what) => {
    const state = emptyState();
    const other = granted(state, 'b', 1);
    if (what === 'over') next(state, release(other));
    state.revision = rev(9);
    expect(() => {
      grant(state, lease(1, rev(9)));
    }).toThrow(/is granted a second time/);
  });
});

describe('ending', () => {
  it('a lease that is not live fails', () => {
    const state = emptyState();
    const first = granted(state, 'a', 1);
    next(state, release(first));
    state.revision = rev(3);
    expect(() => {
      end(state, first, ASKED, 'expired');
    }).toThrow(/is not live/);
  });

  it('a lease through a stale copy from before a checkpoint fails', () => {
    const state = emptyState();
    const first = granted(state, 'a', 1);
    state.revision = rev(2);
    setCheckpoint(state, first, 1);
    expect(() => {
      end(state, first, ASKED, 'expired');
    }).toThrow(/is not live/);
  });

  it('a request without a grant fails if it holds a lease or has already finished', () => {
    const state = emptyState();
    granted(state, 'a', 1);
    state.revision = rev(2);
    const over = (request: number): void => {
      finishUngranted(state, { requestId: id(request), domain: domain('a'), owner: '' }, undefined, 'withdrawn');
    };
    expect(() => {
      over(1);
    }).toThrow(/holds a but ends without a grant/);
    over(2);
    expect(() => {
      over(2);
    }).toThrow(/finishes a second time/);
  });
});

describe('the check of the reported changes against the state', () => {
  it('fails when a grant was lost', () => {
    const state = emptyState();
    state.leases.set = () => state.leases;
    expect(() => granted(state, 'a', 1)).toThrow(/the grant of a .* does not match the state/);
  });

  it('fails when the end of a lease was lost', () => {
    const state = emptyState();
    const lease = granted(state, 'a', 1);
    state.leases.delete = () => true;
    expect(() => next(state, release(lease))).toThrow(/the end of lease \d+ of a .* does not match the state/);
  });
});
