/**
 * The times that a node and its clients rely on each other to keep, and those that the four clients share. The
 * assertions after each section say how its times depend on each other.
 *
 * `npm run generate` copies the table into the Python, Go and Java clients. Where the clients differ, a row has one
 * value for each, and omits a client that lacks the mechanism. A time that only one implementation has stays in its file.
 *
 * Released clients and nodes keep their values, so a new value must also satisfy the assertions with the old ones.
 */
/* oxlint-disable typescript/no-unnecessary-condition -- The assertions exist for the day that a value changes. */
import { assert } from './assert.js';
import { MIN_CRASH_GRACE_MS } from './lifeline.js';
import { POLL_SHARE } from './limits.js';

// Calls and retries

/** The default time limit of a client's call, including its retries. */
export const CALL_TIMEOUT_MS = 30_000;
/** The shortest time limit that a program may set for its calls. */
export const MIN_CALL_TIMEOUT_MS = 100;
/** The timeout of a call's first attempt. It doubles after a slow failure, so retries do not load a slow cluster. */
export const FIRST_ATTEMPT_MS = 1_000;
export const MAX_ATTEMPT_MS = 8_000;
/** No retry starts with less time left, because its timeout would hide the real error. */
export const MIN_ATTEMPT_MS = 150;
/** The pause before the next attempt when every endpoint has just failed. */
export const ROUND_PAUSE_MS = 100;
/** A client's first change waits at most this long for the cluster names behind all endpoints. */
export const SURVEY_MS = 500;

assert(MIN_ATTEMPT_MS < FIRST_ATTEMPT_MS && FIRST_ATTEMPT_MS <= MAX_ATTEMPT_MS, 'the timeout of an attempt only grows');
assert(3 * MAX_ATTEMPT_MS <= CALL_TIMEOUT_MS, 'a call has time to try three silent nodes');

// Endpoints and connections

/** How long a client avoids an endpoint that did not respond. Each further failure doubles the time. */
export const AVOID_SILENT_MS = 500;
export const MAX_AVOID_SILENT_MS = 10_000;
/** How long a client avoids an endpoint that responds but cannot serve calls now. */
export const AVOID_UNAVAILABLE_MS = 100;
/** How long a client avoids an endpoint of an older incarnation or of another cluster. */
export const AVOID_WRONG_CLUSTER_MS = 60_000;
/** A client replaces a connection after this long without a response. Until then, the connection is merely slow. */
export const CONNECTION_SILENCE_MS = 900;
/** That limit doubles up to this with each replacement, so that a slow link can complete its handshake. */
export const MAX_CONNECTION_SILENCE_MS = 8_000;
/** A prompt response resets that limit. So does any response once the last replacement is this old. */
export const SLOW_LINK_MS = 60_000;
/** That limit in a large fleet, where silence usually means a busy node. It does not apply to a renewal. */
export const CROWDED_SILENCE_MS = 6_000;
/** How long a client with several endpoints waits for a handshake in a large fleet. Each such wait doubles it. */
export const CROWDED_HANDSHAKE_MS = 15_000;
export const MAX_CROWDED_HANDSHAKE_MS = 60_000;
/** The interval of a client's HTTP/2 pings. */
export const KEEPALIVE_MS = { typescript: 20_000, python: 20_000, go: 20_000, java: 20_000 } as const;
/** The timeout of such a ping. The Java client keeps the default of its gRPC library. */
export const KEEPALIVE_TIMEOUT_MS = { typescript: 5_000, python: 5_000, go: 5_000 } as const;
/** A node closes an HTTP connection without a running call after this long without traffic. */
export const NODE_HTTP_IDLE_MS = 30_000;
/** A client ends a pipeline stream that has had no operation for this long. */
export const STREAM_IDLE_MS = { go: 20_000 } as const;
/** A client of a large fleet closes a connection that has had no call for this long. */
export const CROWDED_IDLE_MS = { go: 20_000 } as const;

assert(CONNECTION_SILENCE_MS < FIRST_ATTEMPT_MS, 'the first attempt that times out replaces a silent connection');
assert(2 * CROWDED_HANDSHAKE_MS <= CALL_TIMEOUT_MS, 'a call has time for a second handshake');

// Large fleets

/** From this many clients of one node, a fleet is large. Every threshold of a fleet's size derives from it. */
export const NODE_LARGE_FLEET = 250;
/** The interval between one client's liveness checks in a fleet of that size. Clients recognise a large fleet by it. */
export const CROWDED_PACE_MS = 2_000;
/** No client makes liveness checks at a shorter interval. A node states no pace for up to an eighth of a large fleet. */
export const MIN_PACE_MS = CROWDED_PACE_MS / 8;
/** The budget for the liveness checks of all clients of a node. Above it, the node slows them down. */
export const NODE_CHECKS_PER_SECOND = (1_000 * NODE_LARGE_FLEET) / CROWDED_PACE_MS;
/** The budget for the polls of all waiters of a cluster. Above it, the polls get longer. */
export const NODE_POLLS_PER_SECOND = 0.6 * NODE_LARGE_FLEET;
/** A leader waits for its quorum for one more election timeout with each of this many open calls. */
export const NODE_CALLS_PER_QUORUM_TIMEOUT = 4 * NODE_LARGE_FLEET;
/** A node tolerates pauses of one more election timeout with each of this many clients. */
export const NODE_CLIENTS_PER_PAUSE_TIMEOUT = 4 * NODE_LARGE_FLEET;

// Liveness checks

/** The timeout of a liveness check. */
export const LIVENESS_CHECK_MS = 4_000;

// Acquires and waiters

/** A waiter leaves the queue after this long without an open call, plus its slack. */
export const WAITER_GRACE_MS = 5_000;
/**
 * The timeout of a client's poll after a `queued` response, without its slack. It is long so that a handoff usually
 * finds an open call.
 */
export const POLL_TIMEOUT_MS = 4_000;
/** The longest pause before an acquire is retried or takes a new request id. */
export const ACQUIRE_PAUSE_MS = 200;
/** The limit of a long wait's first call, after which the client warns of a failure. */
export const FIRST_WARNING_MS = 3_000;
/** The timeout of a withdrawal in the background. */
export const WITHDRAW_MS = { typescript: 30_000, python: 30_000, go: 30_000 } as const;

assert(POLL_TIMEOUT_MS + ACQUIRE_PAUSE_MS < WAITER_GRACE_MS, 'a waiter at a silent node has time to try another');
assert(
  POLL_TIMEOUT_MS < CROWDED_SILENCE_MS && CROWDED_SILENCE_MS < POLL_SHARE * POLL_TIMEOUT_MS + WAITER_GRACE_MS,
  'a waiter in a large fleet keeps its connection after one late poll, and its position after a dead connection',
);
assert(FIRST_WARNING_MS < CALL_TIMEOUT_MS, 'a wrong endpoint is reported before the call timeout has passed');

// Held leases

/** The least margin of a safe deadline. It covers the time between the holder's check and its action. */
export const MIN_MARGIN_MS = 50;
/** An attempt to acquire or renew is overdue after a sixth of the TTL, but within these bounds. */
export const MIN_LEASE_ATTEMPT_MS = { typescript: 400, python: 400, go: 400, java: 100 } as const;
export const MAX_LEASE_ATTEMPT_MS = 2_000;
/**
 * An overdue renewal stays open for at least this long, or for half the TTL if that is shorter. On a slow link, the renewal
 * first waits for a handshake. The client keeps dialling until a late response arrives.
 */
export const LATE_RENEWAL_MS = { python: 20_000, go: 20_000, java: 20_000 } as const;
/** The pause after a renewal's second failure in a row. It then doubles. The first failure is retried at once. */
export const RENEW_BACKOFF_MS = 50;
export const MAX_RENEW_BACKOFF_MS = 1_000;
/** Timers stop during a suspend, so a holder reads its clocks at least this often. */
export const CLOCK_CHECK_MS = 1_000;
/** How long a close waits for work. Renewals have ended by then, and a 3 s lease has about this much time left. */
export const CLOSE_WORK_MS = 2_000;
/** How long a close first waits for running scheduled jobs, whose leases it keeps renewing. */
export const CLOSE_JOB_MS = 60_000;
/** How long a close waits for releases and withdrawals. */
export const CLOSE_CLEANUP_MS = { typescript: 2_000, python: 2_000, go: 2_000, java: 3_000 } as const;

for (const cleanupMs of Object.values(CLOSE_CLEANUP_MS)) {
  assert(FIRST_ATTEMPT_MS < cleanupMs, 'a close has time to send its releases to a second node');
}

// Lifelines

/** A node sends a message at this interval, so that proxies keep the stream and the client notices a silent node. */
export const LIFELINE_BEAT_MS = 10_000;
/** A node that has sent nothing for this long may have caused a close itself, and does not report it. */
export const NODE_LIFELINE_SILENCE_MS = 15_000;
/** A client opens another attempt beside a stream that has been silent for this long. */
export const LIFELINE_SILENCE_MS = 25_000;
/** A node that took this long may have sent its first message too late, and does not report a close either. */
export const NODE_LIFELINE_OPEN_MS = 2_000;
/** A client opens another attempt beside one whose first message takes this long. */
export const LIFELINE_OPEN_MS = 3_000;
/** An attempt without a connection has sent nothing, so it may end. Python limits every connection attempt. */
export const LIFELINE_CONNECT_MS = { typescript: 10_000, go: 10_000, java: 10_000 } as const;
/** A client warns if a new lifeline has had no message for this long. */
export const LIFELINE_UNCONFIRMED_MS = 10_000;
/** Calls and closes that happened together reach the leader within this time. */
export const NODE_LIFELINE_SETTLE_MS = 100;
/** The leader ignores a renewal right after a close, because it may precede a death. A client waits this long to renew. */
export const LIFELINE_SETTLE_MS = 200;
/** A shorter break cannot have used up a crash grace. */
export const LIFELINE_HARMLESS_MS = 500;
/** How long an acquire waits for the first attempt to open a lifeline. */
export const LIFELINE_START_MS = 1_000;
/** How long an unused lifeline stays open, so that short leases do not cost a handshake each. */
export const LIFELINE_LINGER_MS = 30_000;
/** An attempt that fails this late may have met an overloaded node, so the next one backs off. */
export const LIFELINE_SLOW_MS = 2_000;
export const LIFELINE_BACKOFF_MS = 250;
export const MAX_LIFELINE_BACKOFF_MS = 8_000;
/** The pause after a node has rejected lifelines. Each client's jitter makes it about a minute. */
export const LIFELINE_REJECTED_MS = { typescript: 60_000, python: 60_000, go: 80_000, java: 80_000 } as const;

assert(LIFELINE_BEAT_MS < NODE_LIFELINE_SILENCE_MS, 'a node that beats on time reports a close');
assert(NODE_LIFELINE_SILENCE_MS < LIFELINE_SILENCE_MS, 'a client that leaves a silent node is not taken for dead');
assert(NODE_LIFELINE_OPEN_MS < LIFELINE_OPEN_MS, 'a client that gives up on a slow node is not taken for dead');
assert(NODE_LIFELINE_SETTLE_MS < LIFELINE_SETTLE_MS, 'the renewal after a break proves that the holder lives');
assert(LIFELINE_SETTLE_MS < LIFELINE_HARMLESS_MS, 'that renewal is sent while the break is still harmless');
assert(LIFELINE_HARMLESS_MS < MIN_CRASH_GRACE_MS, 'a harmless break is shorter than every crash grace');
assert(LIFELINE_SLOW_MS < LIFELINE_OPEN_MS, 'a client backs off after an attempt that timed out');

// Successors that do not wait

/** For such a successor, a witness must have seen only this much of a longer crash grace. */
export const NODE_SUCCESSOR_WITNESS_MS = 4_000;
/** The leader delays its denial by at most this long, over all attempts. */
export const NODE_SUCCESSOR_DELAY_MS = 6_000;
/** The leader asks for a retry at least this long before an attempt's long poll would end. */
export const NODE_SUCCESSOR_RETRY_MS = 350;

assert(
  MAX_LEASE_ATTEMPT_MS + MAX_RENEW_BACKOFF_MS < NODE_SUCCESSOR_WITNESS_MS,
  'a live holder tries an endpoint in that time',
);
assert(NODE_SUCCESSOR_WITNESS_MS < NODE_SUCCESSOR_DELAY_MS, 'one successor can witness enough of any grace');
assert(2 * ROUND_PAUSE_MS + MIN_ATTEMPT_MS <= NODE_SUCCESSOR_RETRY_MS, 'a client that is asked to retry still can');

// Watches

/** A node sends each watcher a message at least this often. */
export const WATCH_PROGRESS_MS = 5_000;
/** The interval that the API promises for those messages. */
const PROMISED_WATCH_PROGRESS_MS = 10_000;
/** A client's watch fails after this long without a message. */
export const WATCH_SILENCE_MS = 15_000;
/** A shorter limit for the message with which a node starts every watch. */
export const WATCH_FIRST_MESSAGE_MS = { go: 4_000, java: 2_000 } as const;
/** The pause before a broken watch is replaced. Except in Go, it grows after each round of failed endpoints. */
export const WATCH_PAUSE_MS = { typescript: 50, python: 75, go: 400, java: 100 } as const;
export const MAX_WATCH_PAUSE_MS = { typescript: 2_000, python: 2_000, java: 2_000 } as const;
/** A node forgets its changes when it restarts, so a fleet's watches resume faster than a rolling restart proceeds. */
export const MAX_WATCH_SPREAD_MS = 1_500;

assert(WATCH_PROGRESS_MS < PROMISED_WATCH_PROGRESS_MS, 'a busy node still keeps the promise of the API');
assert(PROMISED_WATCH_PROGRESS_MS < WATCH_SILENCE_MS, 'an idle watch does not fail');
for (const firstMs of Object.values(WATCH_FIRST_MESSAGE_MS)) {
  assert(firstMs < WATCH_SILENCE_MS, 'a new watch leaves a silent node sooner than an idle one does');
}

// Elections and groups. The workers of one group may use different clients.

/** The longest pause after a failed campaign. */
export const CAMPAIGN_PAUSE_MS = 1_000;
/** A leader that still runs this long after its loss causes a warning. */
export const LEADER_STOP_MS = 4_000;
/** The default time for a shard's work to stop. A group then settles within five seconds even if its work never does. */
export const SHARD_STOP_MS = 4_000;
/** A long TTL must not keep a new worker waiting, or a failing one in place, for as long. */
export const MAX_GROUP_PERIOD_MS = 30_000;
/** The bounds of the interval at which a worker polls during its roll call. */
export const MIN_ROLL_CALL_POLL_MS = 50;
export const MAX_ROLL_CALL_POLL_MS = 1_000;
/** The shortest time between two responses to roll calls, so that one serves many workers that start together. */
export const ROLL_CALL_GAP_MS = 100;
/** The longest pause after the first failure of a shard's work. It doubles. */
export const SHARD_BACKOFF_MS = 200;
/** The longest of those pauses. Work that has run for this long starts again with the shortest one. */
export const MAX_SHARD_BACKOFF_MS = 30_000;
/** A shard is failing until its next run has lasted this long, which exceeds the usual timeouts of a connect. */
export const SHARD_RECOVERY_MS = 60_000;

// Bearer tokens

/** How long a client reuses the contents of a bearer token's file. */
export const BEARER_REREAD_MS = 1_000;
/** A run of the callback that supplies bearer tokens is abandoned after this long. */
export const BEARER_CALLBACK_MS = 30_000;
/** The least pause between two runs of that callback. It doubles with each failure. */
export const BEARER_PAUSE_MS = 1_000;
export const MAX_BEARER_PAUSE_MS = 16_000;
/** The assumed lifetime of a bearer token without an expiry, or with one that the client's clock has already passed. */
export const BEARER_LIFETIME_MS = 120_000;
/** A denial is final if its bearer token has replaced a denied one within this time. */
export const FINAL_DENIAL_MS = 5_000;
