/** Helpers for the dashboard's tests. */
import { expect } from 'vitest';
import type { AcquireCall, LeaseRef } from '../../../../src/base/api.js';
import type { ProcessNode } from '../../../../src/testing/processes/nodes.js';
import { until } from '../../../support/until.js';
import { acquireOf } from '../../../support/processes/calls.js';
import type { ProcessCluster } from '../../../support/processes/cluster.js';
import type { Tab } from './browser.js';

/** No lease with this TTL expires during a test. */
export const LONG_TTL_MS = 3_600_000;

/** Returns an Acquire with a new request id. */
export function acquireCall(domain: string, holder: string, more: Partial<AcquireCall> = {}): AcquireCall {
  return acquireOf(domain, { holder, ttlMs: LONG_TTL_MS, ...more });
}

/** Acquires a lease that is never renewed. */
export async function grant(cluster: ProcessCluster, node: ProcessNode, call: AcquireCall): Promise<LeaseRef> {
  const { outcome } = (await cluster.callUntilSuccess(node, call)).answer;
  if (outcome.type !== 'granted') throw new Error(`${call.domain} was not granted: ${outcome.type}`);
  return { domain: outcome.lease.domain, token: outcome.lease.token };
}

/** Waits until the lease table shows exactly these domains. */
export async function untilDomains(tab: Tab, expected: readonly string[]): Promise<void> {
  let seen = '';
  const shown = async (): Promise<boolean> => (seen = (await tab.texts('#lease-rows th')).join()) === expected.join();
  await until(`the table to show ${expected.join()}`, shown, { more: () => seen });
}

/** Returns the number of requests whose URL ends with `/name`. */
export function callsOf({ requests }: Tab, name: string): number {
  return requests.filter((url) => url.endsWith(`/${name}`)).length;
}

/** Fails if the page scrolls sideways, or if a panel cuts off its controls. */
export async function expectNoOverflow({ page }: Tab): Promise<void> {
  const overflowing = `[...document.querySelectorAll('html, header, .card, .card-head, .card-foot')]
    .filter((each) => each.scrollWidth > each.clientWidth).map((each) => each.id || each.className || each.tagName)`;
  expect(await page.evaluate(overflowing)).toEqual([]);
}
