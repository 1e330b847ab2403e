import { expect, it, vi } from 'vitest';
import { SYSTEM_LOOP } from '../../../src/client/rpc/event-loop.js';

// Node prints a warning for a negative delay. A pause of the process makes deadlines overdue.
it('an overdue timer passes no negative delay to Node', async () => {
  using timers = vi.spyOn(globalThis, 'setTimeout');
  await new Promise<void>((fire) => SYSTEM_LOOP.after(-69, fire));
  expect(timers).toHaveBeenCalledWith(expect.anything(), 0);
});
