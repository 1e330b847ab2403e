/** Benchmark helpers that call a node over the client's internal channel, and create or renew leases in bulk. */
import { acquireOf } from './cluster.js';

/** The maximum number of leases in one Renew call. */
export const BATCH = 1_000;
/** The number of acquires in flight while `fill` creates leases. */
const IN_FLIGHT = 1_024;

/**
 * @typedef {import('../../dist/client/rpc/channel.js').Channel} Channel
 * @typedef {import('../../dist/base/api.js').LeaseRef} LeaseRef
 */

/**
 * @param {Channel} channel
 * @param {any} request
 * @param {number} timeoutMs
 * @returns {Promise<any>} the response; rejects on any other reply
 */
export function call(channel, request, timeoutMs = 30_000) {
  return new Promise((done, fail) => {
    channel.send(request, timeoutMs, (reply) => {
      if (reply.type === 'answer') done(reply.answer);
      else fail(new CallFailed(reply));
    });
  });
}

/** A call ended without a successful response. */
class CallFailed extends Error {
  /** @param {import('../../dist/client/rpc/channel.js').Reply} reply */
  constructor(reply) {
    super(JSON.stringify(reply));
    this.reply = reply;
  }
}

/**
 * Throws unless the domain is granted.
 * @param {Channel} channel
 * @param {string} domain
 * @param {number} ttlMs
 * @returns {Promise<LeaseRef>}
 */
export async function granted(channel, domain, ttlMs = 600_000) {
  return await grantedFor(channel, acquireOf(domain, ttlMs));
}

/**
 * @param {Channel} channel
 * @param {import('../../dist/base/api.js').AcquireCall} acquire
 * @returns {Promise<LeaseRef>}
 */
async function grantedFor(channel, acquire) {
  const { outcome } = await call(channel, acquire);
  if (outcome.type !== 'granted') throw new Error(`not granted: ${JSON.stringify(outcome)}`);
  return { domain: outcome.lease.domain, token: outcome.lease.token };
}

/**
 * Like {@link granted}, but retries the same request while there is no leader. Other load on the machine can cause an
 * election, and this set-up is not part of the measurement.
 * @param {Channel} channel
 * @param {string} domain
 * @param {number} ttlMs
 * @returns {Promise<LeaseRef>}
 */
async function acquireWithRetry(channel, domain, ttlMs) {
  const acquire = acquireOf(domain, ttlMs);
  for (;;) {
    try {
      return await grantedFor(channel, acquire);
    } catch (error) {
      const reply = error instanceof CallFailed ? error.reply : undefined;
      if (reply?.type !== 'failure' || reply.failure.reason !== 'NO_LEADER') throw error;
    }
  }
}

/**
 * Acquires the domains `prefix/from` to `prefix/(to - 1)`.
 * @param {Channel} channel
 * @param {string} prefix
 * @param {number} from
 * @param {number} to
 * @param {number} ttlMs
 * @returns {Promise<LeaseRef[]>}
 */
export async function fill(channel, prefix, from, to, ttlMs = 86_400_000) {
  /** @type {LeaseRef[]} */
  const leases = [];
  let next = from;
  await Promise.all(
    Array.from({ length: IN_FLIGHT }, async () => {
      while (next < to) leases.push(await acquireWithRetry(channel, `${prefix}/${next++}`, ttlMs));
    }),
  );
  return leases;
}

/**
 * Renews the leases in batches. Throws unless every lease is live.
 * @param {Channel} channel
 * @param {readonly LeaseRef[]} leases
 */
export async function renewAll(channel, leases) {
  const batches = [];
  for (let at = 0; at < leases.length; at += BATCH) batches.push(leases.slice(at, at + BATCH));
  await Promise.all(batches.map((batch) => renew(channel, batch)));
}

/**
 * Sends one Renew call. Throws unless every lease is live.
 * @param {Channel} channel
 * @param {readonly LeaseRef[]} leases 1 to {@link BATCH} leases
 */
export async function renew(channel, leases) {
  const { results } = await call(channel, { type: 'renew', leases });
  const lost = results.filter((/** @type {any} */ { type }) => type !== 'live').length;
  if (lost > 0) throw new Error(`${lost} leases are not live`);
}
