/** The promises of `fenced` that only PostgreSQL needs. A library with `write` also keeps them in that call. */
import { expect } from 'vitest';
import { succeeded, WAIT } from './scenarios.js';
import type { Stage } from './stage.js';

const FAIL = { fail: true };
const DISCONNECT = { sql: 'select pg_terminate_backend(pg_backend_pid()), pg_sleep(600)::text' };

export const POSTGRES_SCENARIOS: Readonly<Record<string, (stage: Stage, hasWrite: boolean) => Promise<void>>> = {
  // The stage plays a peer's early raise, and its loss in a crash. The seeded histories have real crashes.
  async 'reports the loss of a raise only if it was durable'(stage, hasWrite) {
    await stage.setFence(2);
    // Behind a pooler, a call's connection can outlast the crash, so that its flush succeeds.
    const calls = [];
    for (const end of [FAIL, DISCONNECT]) calls.push(await stage.held(stage.begin(2, [stage.read, WAIT, end])));
    await stage.setFence(1);
    for (const call of calls) expect((await stage.resume(call)).error).toMatch(/^(?:work|failed)$/);
    succeeded(await (hasWrite ? stage.write(2, [stage.add(1)]) : stage.begin(2, [stage.increment])).result());

    await stage.setFence(3);
    expect(succeeded(await stage.run(3, [stage.read]))).toBe(1);
    await stage.setFence(2);
    expect(await stage.run(3, []), "after a read on a peer's raise").toMatchObject({ error: 'moved_back' });

    expect(await stage.run(4, [FAIL])).toMatchObject({ error: 'work' });
    await stage.setFence(3);
    expect(await stage.run(4, []), 'after failed work').toMatchObject({ error: 'moved_back' });
  },

  async 'commits work that takes a role without access to the fences'(stage, hasWrite) {
    // Unlike SET LOCAL ROLE, this form is also a statement of `write`.
    const text = "select set_config('role', 'tenant', true)";
    succeeded(await stage.run(2, [{ sql: 'set local role tenant' }, stage.increment]));
    if (hasWrite) for (const nth of [2, 3]) succeeded(await stage.write(nth, [{ text }, stage.add(1)]).result());
    expect(await stage.stored()).toBe(hasWrite ? 3 : 1);
  },
};
