/** The clients of the rolling upgrade, behind one interface for all languages. */
import type * as fencepost from 'fencepost';
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { Adapter, granted, type Message } from '../clients/conformance/adapter.js';
import type { Subject } from '../clients/conformance/stage.js';
import type { Build } from './build.js';
import { connectWith, PATIENCE_MS, type Worker } from './load.js';

/** Long enough for a stalled machine. */
const TTL_MS = 60_000;
/** An adapter has no command for a renewal, so its lease is short enough to need several during the upgrade. */
const ADAPTER_TTL_MS = 15_000;
/** With a crash grace, a lifeline has to move from each node that stops. */
const CRASH_GRACE_MS = 10_000;

/** Uses the TypeScript client of `build`, in this process. */
export async function typescriptWorker(name: string, build: Build, options: fencepost.ConnectOptions): Promise<Worker> {
  const client = connectWith(build, { ...options, holder: name });
  const kept = await client.acquire(`kept/${name}`, { ttlMs: TTL_MS, crashGraceMs: CRASH_GRACE_MS });

  async function renew(lease: fencepost.Lease): Promise<void> {
    const state = await client.renew(lease.domain, lease.token);
    if (!state.current) throw new Error(`lost ${lease.domain}: ${state.ended.reason}`);
    if (!lease.isHeld()) throw new Error(`gave up ${lease.domain}`);
  }

  return {
    name,
    kept,
    async hold(domain, work) {
      const lease = await client.acquire(domain, { ttlMs: TTL_MS, waitMs: PATIENCE_MS });
      await work(lease.token);
      await renew(lease);
      await renew(kept);
      // `lease.release()` never rejects, so it would hide a failed call. Here it only stops the renewals.
      if (!(await client.release(domain, lease.token))) throw new Error(`lost ${domain} before its release`);
      await lease.release();
    },
    untilRenewed: () => renew(kept),
    [Symbol.asyncDispose]: () => client.close(),
  };
}

/** Uses the client in an adapter of test/suites/clients/conformance/README.md. */
export async function adapterWorker(name: string, subject: Subject, nodes: readonly ProcessNode[]): Promise<Worker> {
  const endpoints = nodes.map((node) => node[subject.port]);
  const adapter = await Adapter.start(subject.command, endpoints, { CALL_TIMEOUT_MS: String(PATIENCE_MS) });
  const keptTerms = { domain: `kept/${name}`, ttlMs: ADAPTER_TTL_MS, waitMs: 0, crashGraceMs: CRASH_GRACE_MS };
  const kept = await granted(adapter.send('acquire', keptTerms)).catch(async (error: unknown) => {
    await adapter[Symbol.asyncDispose]();
    throw error;
  });

  function failWith(problem: string, response: Message): never {
    throw new Error(`${problem}: ${JSON.stringify(response)}\n${adapter.stderr}`);
  }

  return {
    name,
    kept: { domain: keptTerms.domain, token: kept.token },
    async hold(domain, work) {
      const lease = await granted(adapter.send('acquire', { domain, ttlMs: TTL_MS, waitMs: PATIENCE_MS }));
      await work(lease.token);
      for (const each of [lease, kept]) {
        const checked = await adapter.check(each);
        if (checked.valid !== true) failWith(`lost the lease with token ${each.token}`, checked);
      }
      const released = await adapter.release(lease);
      if (released.error !== undefined) failWith(`could not release ${domain}`, released);
      adapter.forgetMessages();
    },
    untilRenewed: () => adapter.untilRenewed(kept, ADAPTER_TTL_MS),
    [Symbol.asyncDispose]: () => adapter[Symbol.asyncDispose](),
  };
}
