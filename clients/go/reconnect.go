package fencepost

import (
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// This file reports the outcomes of attempts to the connection policy, and replaces connections when the policy says so.

// reasonFor returns the reason of a failure, as the policy names it.
func reasonFor(failure *Error) string {
	if failure.Code == CodeUnreachable || isWrongEndpoint(failure) {
		return noResponse
	}
	return failure.Code
}

// report takes the failure of the exchange, or nil.
func (x *exchange) report(failure *Error) {
	attempt, to := sentAttempt{sentAt: x.sentAt, isRenewal: x.lane == renewals}, x.to
	action := ask(x.endpoints, func(p *connectionPolicy, now time.Duration) reconnect {
		if failure == nil {
			p.succeeded(to.at)
		} else {
			p.failed(now, to.at, reasonFor(failure))
		}
		switch {
		case to.generation.Load() != x.generation:
			return keep
		case x.connected.Load():
			return to.counted(outcomeAt(p, now, to.at, attempt, failure))
		// Among few clients, a slow upgrade leads to unary calls instead.
		case hasTimedOut(failure) && p.awaitsHandshakes():
			return to.counted(p.stalled(now, to.at, attempt))
		}
		return keep
	})
	if action == replace {
		to.turn.CompareAndSwap(x.turn, x.turn+1)
		x.replaceConnections(to, x.lane)
	}
}

func outcomeAt(p *connectionPolicy, now time.Duration, at int, attempt sentAttempt, failure *Error) reconnect {
	if failure == nil {
		return p.responded(now, at, attempt, "")
	}
	if reasonFor(failure) != noResponse {
		return p.responded(now, at, attempt, failure.Code)
	}
	if hasTimedOut(failure) {
		return p.timedOut(now, at, attempt)
	}
	return p.broke(now, at)
}

func hasTimedOut(failure *Error) bool {
	if failure == nil {
		return false
	}
	_, isSilence := failure.cause.(silence)
	return isSilence
}

// counted needs the mutex of [endpoints], so that attempts that fail together cause one replacement.
func (e *endpoint) counted(action reconnect) reconnect {
	if action == replace {
		e.generation.Add(1)
	}
	return action
}

// whenOverdue calls then and r.overdue when the attempt is overdue, unless stop is called first.
func (x *exchange) whenOverdue(r *rpc, then func()) (stop func() bool) {
	if r.overdue == nil {
		return func() bool { return false }
	}
	return time.AfterFunc(r.dueAfter, func() {
		x.endpoints.tell(func(p *connectionPolicy, now time.Duration) { p.overdue(now, x.to.at, x.sentAt) })
		then()
		cause := silence(r.dueAfter)
		message := x.to.address + ": " + cause.Error()
		r.overdue(&Error{Code: CodeUnreachable, Message: message, Retryable: true, OutcomeUnknown: true, cause: cause})
	}).Stop
}

// reportRenewal precedes each renewal.
func (t *transport) reportRenewal(to *endpoint) {
	isConnecting := to.pipeline.isUpgrading(renewals)
	action := ask(t.endpoints, func(p *connectionPolicy, now time.Duration) reconnect {
		return to.counted(p.renewing(now, to.at, isConnecting))
	})
	if action == replace {
		to.turn.Add(1)
		to.pipeline.fallBackUnlessProven()
		t.replaceConnections(to, renewals)
	}
}

// replaceConnections leaves the attempts in flight their connections.
func (t *transport) replaceConnections(to *endpoint, l lane) {
	to.poolOf(l).Swap(newPool(t.settings, to.dial)).CloseIdleConnections()
	to.pipeline.retire()
}

// awaitsUpgrades reports whether a slow upgrade means a busy node, and not a proxy without WebSockets.
func (t *transport) awaitsUpgrades() bool {
	return t.hasStreamed.Load() && ask(t.endpoints, func(p *connectionPolicy, _ time.Duration) bool { return p.awaitsHandshakes() })
}

// upgradePatience returns how long calls wait for an endpoint's first upgrade before they become unary.
func (t *transport) upgradePatience() time.Duration {
	patience := t.minTimeout/2 + t.endpoints.spread()
	if t.endpoints.isCrowded() {
		patience = max(patience, times.CrowdedSilence)
	}
	return min(patience, t.callTimeout/4)
}
