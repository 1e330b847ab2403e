package fencepost

import (
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// This file gives attempts their links, reports the outcomes to the connection policy, and replaces links when the policy
// says so.

// retain returns the endpoint's link, which stays open until release.
func (t *transport) retain(to *endpoint) *link {
	set := t.endpoints
	set.mu.Lock()
	defer set.mu.Unlock()
	l := to.link
	if l == nil {
		l = t.newLink(to, to.turn, false)
		// The reader of a lasting connection would keep a bubble's time from advancing.
		if !t.inBubble && !set.isClosed {
			to.link = l
			l.idle = time.AfterFunc(times.CrowdedIdle, func() { set.closeIfSpare(to, l) })
		}
	}
	l.users++
	return l
}

// retainForWatch works like retain, but returns a new link if the endpoint's has enough watches. The caller must also call
// leave.
func (t *transport) retainForWatch(to *endpoint) (l *link, leave func()) {
	if to.sharingWatches.Add(1) <= maxSharingWatches {
		return t.retain(to), func() { to.sharingWatches.Add(-1) }
	}
	to.sharingWatches.Add(-1)
	// The watch's next attempt thus starts at another IP address of the name.
	l = t.newLink(to, to.ownLinks.Add(1), false)
	l.users = 1
	return l, func() {}
}

func (s *endpoints) release(at *endpoint, l *link) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.users, l.usedAt = l.users-1, s.now()
	if l.users == 0 && l != at.link {
		l.close()
	}
}

// disconnect closes the link after its attempts in flight. The next attempt opens a new one. It needs the mutex of
// [endpoints].
func (e *endpoint) disconnect() {
	if e.link == nil {
		return
	}
	e.link.idle.Stop()
	if e.link.users == 0 {
		e.link.close()
	}
	e.link = nil
}

// closeIfSpare closes an unused link in a large fleet, where each node would otherwise keep a connection to every client.
func (s *endpoints) closeIfSpare(at *endpoint, l *link) {
	s.tell(func(p *connectionPolicy, now time.Duration) {
		switch unused := now - l.usedAt; {
		case l != at.link:
		case l.users > 0 || !p.isCrowded():
			l.idle.Reset(times.CrowdedIdle)
		case unused < times.CrowdedIdle:
			l.idle.Reset(times.CrowdedIdle - unused)
		default:
			p.disconnected(at.at)
			at.disconnect()
		}
	})
}

// dismiss follows the end of an idle stream, which no call has seen. It reports whether to renew early.
func (s *endpoints) dismiss(at *endpoint, l *link) bool {
	return ask(s, func(p *connectionPolicy, now time.Duration) bool {
		if l != at.link || !p.dismissed(now, at.at) {
			return false
		}
		p.disconnected(at.at)
		at.disconnect()
		return true
	})
}

// close closes every link after its attempts in flight.
func (s *endpoints) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isClosed = true
	for _, each := range s.all {
		each.disconnect()
	}
}

// carryOut needs the mutex of [endpoints].
func (e *endpoint) carryOut(action reconnect) {
	if action == replace && e.link != nil {
		e.turn = e.link.turn + 1
		e.disconnect()
	}
}

// reasonFor returns the reason of a failure, as the policy names it.
func reasonFor(failure *Error) string {
	if failure.Code == CodeUnreachable || isWrongEndpoint(failure) {
		return noResponse
	}
	return failure.Code
}

// report takes the failure of the exchange, or nil.
func (x *exchange) report(failure *Error) {
	x.endpoints.tell(func(p *connectionPolicy, now time.Duration) {
		switch {
		case x.keepsEndpoint:
		case failure == nil:
			p.succeeded(x.to.at)
		default:
			p.failed(now, x.to.at, reasonFor(failure))
		}
		// Attempts that fail together cause one replacement.
		if x.link == x.to.link {
			x.to.carryOut(x.judgeLink(p, now, failure))
		} else if x.inBubble && failure != nil {
			x.to.turn = x.link.turn + 1
		}
	})
}

func (x *exchange) judgeLink(p *connectionPolicy, now time.Duration, failure *Error) reconnect {
	at, attempt := x.to.at, sentAttempt{sentAt: x.sentAt, isRenewal: x.lane == renewals}
	switch {
	case failure == nil:
		x.link.respondedAt = now
		return p.responded(now, at, attempt, "")
	case reasonFor(failure) != noResponse:
		x.link.respondedAt = now
		return p.responded(now, at, attempt, failure.Code)
	case hasTimedOut(failure) && x.endpoints.mayBeQueued(x.link, now):
		return keep
	case hasTimedOut(failure) && x.link.isConnecting():
		return p.stalled(now, at, attempt)
	case hasTimedOut(failure):
		return p.timedOut(now, at, attempt)
	// After a later response, only the attempt's own stream has failed.
	case x.link.respondedAt >= x.sentAt:
		return keep
	}
	return p.broke(now, at)
}

// mayBeQueued reports whether a link without any response may merely wait behind those of a large fleet. Its replacement
// would wait at the end of the same queue. A new client does not know the size of its fleet yet. With one endpoint, only
// a new connection leaves a frozen node. The caller must hold the mutex.
func (s *endpoints) mayBeQueued(l *link, now time.Duration) bool {
	isNewClient := s.met.Err() == nil
	if l.respondedAt != longAgo || len(s.all) == 1 || (!isNewClient && !s.policy.isCrowded()) {
		return false
	}
	// After TCP's handshake, the node pays for the connection even if the client has closed it.
	if dialledAt := time.Duration(l.dialledAt.Load()); dialledAt > 0 {
		return now-dialledAt < l.handshakeLimit()
	}
	return isNewClient && now-l.openedAt < times.CrowdedHandshake
}

func hasTimedOut(failure *Error) bool {
	_, isSilence := failure.cause.(silence)
	return isSilence
}

// whenOverdue calls r.overdue when the attempt is overdue, unless stop is called first.
func (x *exchange) whenOverdue(r *rpc) (stop func() bool) {
	if r.overdue == nil {
		return func() bool { return false }
	}
	return time.AfterFunc(r.dueAfter, func() {
		x.endpoints.tell(func(p *connectionPolicy, now time.Duration) { p.overdue(now, x.to.at, x.sentAt) })
		x.link.pipeline.retireSilent(r.lane)
		cause := silence(r.dueAfter)
		message := x.to.address + ": " + cause.Error()
		r.overdue(&Error{Code: CodeUnreachable, Message: message, Retryable: true, OutcomeUnknown: true, cause: cause})
	}).Stop
}

// reportRenewal precedes each renewal.
func (t *transport) reportRenewal(to *endpoint) {
	t.endpoints.tell(func(p *connectionPolicy, now time.Duration) {
		if to.link == nil || !t.endpoints.mayBeQueued(to.link, now) {
			to.carryOut(p.renewing(now, to.at, to.link != nil && to.link.isConnecting()))
		}
	})
}
