import { between, pick } from '../../../random.js';
import type { Stage } from '../stage.js';
import type { Route } from './route.js';

/** TAKEOVER: a scheduled job crashes, and a run without a wait gets its lease once the grace has passed. */
export async function scheduledRuns(stage: Stage, route: Route): Promise<void> {
  const { random, world } = stage;
  const crashGraceMs = pick(random, [1_000, 12_000, 12_000]);
  const crashed = await route.witness();
  const { domain } = await stage.orWaitForever(crashed.hold(route.request(crashed, { crashGraceMs })));
  const run = async (lingerMs: number): Promise<boolean> => {
    const client = await route.witness();
    const lease = await client.hold(route.request(client, { domain, crashGraceMs, waitMs: 0 }));
    await stage.wait(lingerMs);
    await client.close();
    return lease !== undefined;
  };
  const term = (): number | undefined => world.leader()?.replica?.context.leadership?.term;
  const before = term();
  crashed.stop();
  await stage.wait(500);
  // This run comes too early for a long grace, and GRACE checks that it ends no lease.
  await run(between(random, 0, 2_000));
  await stage.wait(crashGraceMs);
  const isGranted = await run(0);
  if (term() !== before) return;
  world.coverage.count('lifeline successor checked');
  if (!isGranted) world.report({ code: 'TAKEOVER', text: `a run without a wait did not get ${domain}` });
}
