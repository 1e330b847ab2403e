/** The JSON routes of the API port: paths, request and response fields, statuses, error headers and Watch's framing. */
import { randomUUID } from 'node:crypto';
import { freeAddress } from '../../../../../src/testing/processes/ports.js';
import { jsonFacts } from '../facts.js';
import { nodeSettings, startNode } from '../harness/node.js';
import { LIMIT_MS, Workspace } from '../harness/workspace.js';

const LEASE = 'fencepost.v1.LeaseService';
const CLUSTER = 'fencepost.v1.ClusterService';
const FIXED_VALUES = /\.(code|reason|role|status|released|domain|holder|ttlMs|slots|team|queueLimit)$/;
/** A streamed message follows a byte of flags and four bytes of length. */
const PREFIX_BYTES = 5;

interface Granted {
  readonly granted: { readonly token: string };
}

class Routes {
  readonly facts: string[] = [];
  readonly #address: string;

  constructor(address: string) {
    this.#address = address;
  }

  /** Sends a request, and records the status and the headers of its response. */
  async send(name: string, path: string, init: RequestInit = {}): Promise<Response> {
    const response = await fetch(`http://${this.#address}/${path}`, { ...init, signal: AbortSignal.timeout(LIMIT_MS) });
    this.facts.push(`${name}: status ${response.status}`);
    for (const header of ['content-type', 'fencepost-reason', 'fencepost-outcome']) {
      const value = response.headers.get(header);
      if (value !== null) this.facts.push(`${name}: ${header} = ${value.replace(/;.*/, '')}`);
    }
    return response;
  }

  async call<T = unknown>(path: string, body: object, variant = '', moreHeaders = {}): Promise<T> {
    const name = `${path} ${variant}`.trim();
    const headers = { 'content-type': 'application/json', 'connect-timeout-ms': String(LIMIT_MS), ...moreHeaders };
    const response = await this.send(name, path, { method: 'POST', headers, body: JSON.stringify(body) });
    const document: unknown = await response.json();
    this.#record(name, document);
    return document as T;
  }

  /** Records the first message of a watch that reports a grant. */
  async watch(request: object): Promise<void> {
    const path = `${LEASE}/Watch`;
    const body = Buffer.concat([Buffer.alloc(PREFIX_BYTES), Buffer.from(JSON.stringify(request))]);
    body.writeUInt32BE(body.length - PREFIX_BYTES, 1);
    const headers = { 'content-type': 'application/connect+json' };
    let unread = Buffer.alloc(0);
    for await (const chunk of (await this.send(path, path, { method: 'POST', headers, body })).body ?? []) {
      unread = Buffer.concat([unread, chunk as Uint8Array]);
      while (unread.length >= PREFIX_BYTES && unread.length >= PREFIX_BYTES + unread.readUInt32BE(1)) {
        const end = PREFIX_BYTES + unread.readUInt32BE(1);
        const message = unread.toString('utf8', PREFIX_BYTES, end);
        unread = unread.subarray(end);
        if (!message.includes('"granted"')) continue;
        this.#record(path, JSON.parse(message));
        return;
      }
    }
  }

  #record(name: string, document: unknown): void {
    this.facts.push(...jsonFacts([document], FIXED_VALUES).map((fact) => `${name}: ${fact}`));
  }
}

/** A monitored job with a crash grace, whose holder never opens its lifeline and reports a failure. */
async function failedJob(routes: Routes): Promise<void> {
  const domain = 'report';
  const request = { domain, holder: 'ann', ttlMs: 900_000, crashGraceMs: 600_000, lifelineId: randomUUID() };
  const { token } = (await routes.call<Granted>(`${LEASE}/Acquire`, request, 'with a crash grace')).granted;
  await routes.call(`${LEASE}/Get`, { domain }, 'with Fencepost-Lifeline', { 'fencepost-lifeline': 'true' });
  await routes.call(`${CLUSTER}/GetStatus`, { includeInitRun: true, includeLimitChecks: true }, 'with limit checks');
  await routes.call(`${CLUSTER}/GetStatus`, { includeStopping: true, includeGrantFreeze: true }, 'with its freeze');
  const failure = { lease: { domain, token }, outcome: 'WORK_OUTCOME_FAILED', exitCode: 7 };
  await routes.call(`${LEASE}/Release`, failure, 'with an outcome');
  await routes.call(`${CLUSTER}/GetHistory`, { domain, token }, 'of failed work');
}

export function observeJson(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const prefixQuotas = [{ prefix: 'none/', leases: 0, waiters: 0 }];
    const more = { apiAddress: await freeAddress(), prefixQuotas, monitoredDomains: 'report hold=2h' };
    const settings = { ...(await nodeSettings(workspace)), ...more };
    await startNode(workspace, settings);
    const routes = new Routes(settings.apiAddress);
    const domain = 'orders';
    const request = { domain, holder: 'ann', ttlMs: 900_000, metadata: { team: 'red' } };
    const { token } = (await routes.call<Granted>(`${LEASE}/Acquire`, request)).granted;
    const lease = { domain, token };
    await routes.watch({ prefix: domain, startRevision: token });
    await routes.call(`${LEASE}/Acquire`, { domain, holder: 'bob', ttl_ms: 900_000 }, 'of a held domain');
    await routes.call(`${LEASE}/Get`, { domain });
    await routes.call(`${LEASE}/List`, { prefix: domain, pageSize: 1 });
    await routes.call(`${LEASE}/List`, { prefix: domain, query: { sort: 'LIST_SORT_AGE' } }, 'with a query');
    for (const variant of ['of a live lease', 'of an ended lease']) {
      await routes.call(`${LEASE}/Renew`, { leases: [lease] }, variant);
      await routes.call(`${LEASE}/Verify`, { lease }, variant);
      await routes.call(`${LEASE}/Release`, { lease }, variant);
    }
    await routes.call(`${CLUSTER}/GetHistory`, lease);
    await routes.call(`${LEASE}/Withdraw`, { domain, requestId: randomUUID() });
    await failedJob(routes);

    const slot = await routes.call<Granted>(`${LEASE}/Acquire`, { ...request, domain: 'gpu', slots: 2 }, 'of a slot');
    await routes.call(`${CLUSTER}/ForceRelease`, { domain: 'gpu#0', token: slot.granted.token, note: 'stuck' });
    await routes.call(`${CLUSTER}/ChangeSemaphore`, { name: 'gpu', action: 'SEMAPHORE_ACTION_GROW', slots: 3 });
    await routes.call(`${CLUSTER}/ListSemaphores`, { prefix: 'g' });
    await routes.call(`${CLUSTER}/GetStatus`, { allMembers: true });
    await routes.call(`${CLUSTER}/GetStateHash`, {});
    await routes.call(`${CLUSTER}/ChangeLimits`, { queueLimit: 7 });
    await routes.call(`${CLUSTER}/ChangeLimits`, { setQuota: { prefix: 'mail/', leases: 3 } }, 'with setQuota');
    await routes.call(`${CLUSTER}/ChangeLimits`, { removeQuota: 'mail/' }, 'with removeQuota');
    await routes.call(`${CLUSTER}/ChangeMembers`, { promote: { nodeId: 'n1' } });
    await routes.call(`${CLUSTER}/TransferLeadership`, { toNodeId: 'n1' });
    await routes.call(`${LEASE}/Acquire?wait=true`, { ...request, domain: 'catalog', shared: true, waitMs: 1_000 });
    const endless = { ...request, domain: 'mail', waitMs: 86_400_000, waitForever: true };
    await routes.call(`${LEASE}/Acquire`, endless, 'with waitForever');
    for (const path of ['health', 'openapi.json']) await (await routes.send(`GET /${path}`, path)).text();
    for (const method of ['Check', 'List']) await routes.call(`grpc.health.v1.Health/${method}`, {});

    await routes.call(`${LEASE}/Acquire`, { ...request, domain: '' }, 'of an empty domain');
    await routes.call(`${LEASE}/Acquire`, { ...request, domain: 'none/a' }, 'over a quota');
    await routes.call(`${LEASE}/Get`, { domain, misspelled: 1 }, 'with an unknown field');
    await routes.call(`${LEASE}/Get`, { domain }, 'as plain text', { 'content-type': 'text/plain' });
    await routes.call(`${LEASE}/NoSuchMethod`, {});
    await (await routes.send('the dashboard', '')).text();
    return routes.facts;
  });
}
