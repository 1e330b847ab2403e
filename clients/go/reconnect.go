package fencepost

import (
	"net/http"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// This file decides when an endpoint gets new connections. Behind a load balancer, the open ones may lead to a silent or
// isolated node, and only a new one can reach another. But a handshake costs a slow node or link more than many calls.

// needsNewConnection takes the number of the endpoint's silences in a row.
func (x *exchange) needsNewConnection(failure *Error, inARow int) bool {
	// In a large fleet, silence usually means a busy node. Only a renewal cannot afford to wait for it.
	isPatient := x.lane != renewals && x.liveness.isCrowded()
	switch failure.Code {
	case CodeUnreachable:
		waited, timedOut := failure.cause.(silence)
		if timedOut && isPatient {
			return max(time.Duration(waited), x.streamSilence) >= times.CrowdedSilence
		}
		return !timedOut || time.Duration(waited) >= times.ConnectionSilence || inARow > 1
	case codeTimedOut:
		// An isolated node soon says NO_LEADER instead.
		if isPatient {
			return false
		}
		fallthrough
	case "NO_LEADER", "TOO_MANY_HELD_CALLS", "NODE_BEHIND", "NOT_FORMED":
		// An election or a restart gives these errors to a whole fleet at once.
		return len(x.addresses) == 1 || x.liveness.spread() == 0
	case "SHUTTING_DOWN", "KEYS_UNAVAILABLE":
		return true
	}
	return false
}

// awaitsUpgrades reports whether a slow upgrade means a busy node, and not a proxy without WebSockets. Another handshake
// would then only queue behind it, so even a renewal relies on the other endpoints.
func (t *transport) awaitsUpgrades() bool {
	return len(t.addresses) > 1 && t.hasStreamed.Load() && t.liveness.isCrowded()
}

// upgradePatience returns how long calls wait for an endpoint's first upgrade before they become unary.
func (t *transport) upgradePatience() time.Duration {
	patience := t.minTimeout/2 + t.liveness.spread()
	if t.liveness.isCrowded() {
		patience = max(patience, times.CrowdedSilence)
	}
	return min(patience, t.callTimeout/4)
}

// whenOverdue calls then and r.overdue when the attempt is overdue, unless stop is called first.
func (x *exchange) whenOverdue(r *rpc, then func()) (stop func() bool) {
	if r.overdue == nil {
		return func() bool { return false }
	}
	sentAt := time.Now()
	return time.AfterFunc(r.dueAfter, func() {
		x.to.renewingSince.CompareAndSwap(nil, &sentAt)
		x.endpoints.failed(x.to, CodeUnreachable)
		then()
		cause := silence(r.dueAfter)
		message := x.to.address + ": " + cause.Error()
		r.overdue(&Error{Code: CodeUnreachable, Message: message, Retryable: true, OutcomeUnknown: true, cause: cause})
	}).Stop
}

// leaveSilentRenewals precedes each renewal, because an overdue one has not timed out.
func (t *transport) leaveSilentRenewals(at *endpoint) {
	since := at.renewingSince.Load()
	if since == nil || (t.awaitsUpgrades() && at.pipeline.isUpgrading(renewals)) {
		return
	}
	if time.Since(*since) >= times.ConnectionSilence && at.renewingSince.CompareAndSwap(since, nil) {
		at.silences.Add(1)
		at.pipeline.fallBackUnlessProven()
		t.reconnect(at, renewals, at.renewalPool.Load())
	}
}

// reconnect does nothing if the pool has been replaced already. The attempts in flight keep their connections.
func (t *transport) reconnect(at *endpoint, l lane, pool *http.Transport) {
	if at.poolOf(l).CompareAndSwap(pool, newPool(t.settings, at.dial)) {
		pool.CloseIdleConnections()
		at.pipeline.retire()
	}
}
