package fencepost

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// transport sends single attempts, on a stream if it can, and otherwise as unary calls.
type transport struct {
	settings
	now       clock
	endpoints *endpoints
	liveness  liveness
	// changes and joins limit the attempts of those lanes at all endpoints.
	changes, joins *limiter
	// minTimeout is the shortest timeout of an attempt. Tests raise it, so that a slow machine causes no retry.
	minTimeout time.Duration
	// surveying is a lock whose wait a context can end.
	surveying chan struct{}
	agreed    atomic.Bool
	// onIdleStreamEnd is called when a node of a large fleet has closed a stream without open calls.
	onIdleStreamEnd func()
}

func newTransport(s settings, now clock) *transport {
	t := &transport{
		settings:   s,
		now:        now,
		changes:    newLimiter(maxWrites),
		joins:      newLimiter(maxWrites),
		minTimeout: times.MinLeaseAttempt,
		surveying:  make(chan struct{}, 1),
	}
	t.liveness.transport = t
	t.endpoints = newEndpoints(t)
	return t
}

// attemptTimeout leaves time to try other nodes before a lease with this TTL is lost.
func (t *transport) attemptTimeout(ttl time.Duration) time.Duration {
	return max(min(ttl/6, times.MaxLeaseAttempt), t.minTimeout)
}

// rpc is a request with the limits of its next attempt.
type rpc struct {
	method  string
	request proto.Message
	lane    lane
	// timeout counts from the send. The deadline also limits the wait for a turn.
	timeout  time.Duration
	deadline time.Time
	// yieldsToQuota makes a full quota end the call.
	yieldsToQuota bool
	// tellsDeadline ends each attempt at the deadline of the context, so that a leader delays no denial beyond it.
	tellsDeadline bool
	// overdue, if set, is called once the attempt has been in flight for dueAfter. The attempt stays open.
	overdue  func(*Error)
	dueAfter time.Duration
}

// timeLeft returns the timeout of an attempt that is sent now.
func (r *rpc) timeLeft() time.Duration {
	return max(min(r.timeout, time.Until(r.deadline)), time.Millisecond)
}

// probe returns a read that a holder of the domain may make, and that needs no leader. Its reply may have no body.
func probe(domain string) rpc {
	return rpc{method: "Get", request: &pb.GetRequest{Domain: domain, Freshness: pb.Freshness_FRESHNESS_LOCAL}, lane: probes}
}

// reply is a valid response.
type reply[R response] struct {
	body R
	// sentAt was read just before the attempt that got this response was sent.
	sentAt time.Duration
	// earlierUnknown reports whether an earlier attempt of the call may have taken effect.
	earlierUnknown bool
}

// errChooseAgain means that a better way appeared while a request waited for its turn. The request was not sent.
var errChooseAgain = &Error{}

// errNoStream means that an operation was not sent, and needs a unary call.
var errNoStream = &Error{}

// attempt sends a request once, to the best endpoint. If ctx has ended, the error says nothing about that endpoint.
func attempt[R response](ctx context.Context, t *transport, r *rpc) (reply[R], *endpoint, *Error) {
	switch r.lane {
	case changes:
		if _, failure := t.changes.enter(ctx, r); failure != nil {
			return reply[R]{}, nil, failure
		}
		defer t.changes.leave()
	case joins:
		if _, failure := t.joins.enter(ctx, r); failure != nil {
			return reply[R]{}, nil, failure
		}
		defer t.joins.leaveWithin(joinTime)()
	}
	for {
		to := t.endpoints.choose(r.lane)
		if result, failure := attemptAt[R](ctx, t, to, r); failure != errChooseAgain {
			return result, to, failure
		}
	}
}

func attemptAt[R response](ctx context.Context, t *transport, to *endpoint, r *rpc) (reply[R], *Error) {
	if failure := t.bearerCallback.await(ctx, r.timeLeft()); failure != nil {
		return reply[R]{}, failure
	}
	ctx, untrack := t.liveness.track(ctx, to, r.request)
	defer untrack()
	// Another cluster would grant the request, or take its seen revision for a rollback.
	if acquire, ok := r.request.(*pb.AcquireRequest); ok && !t.endpoints.isOwn(to) {
		if failure := t.identify(ctx, to, acquire.Domain, r.timeLeft()); failure != nil {
			return reply[R]{}, failure
		}
	}
	if r.lane == renewals {
		t.reportRenewal(to)
	}
	if !t.mayStream(r) {
		return unary[R](ctx, t, to, r)
	}
	result, failure := pipelined[R](ctx, t, to, r)
	if failure == errNoStream {
		return unary[R](ctx, t, to, r)
	}
	return result, failure
}

// mayStream is false in a bubble, because the reader of a stream would keep the bubble's time from advancing.
func (t *transport) mayStream(r *rpc) bool { return r.lane.isPipelined() && !t.inBubble }

// pipelined sends a request as an operation of a stream.
func pipelined[R response](ctx context.Context, t *transport, to *endpoint, r *rpc) (reply[R], *Error) {
	x := t.newExchange(ctx, to, r.lane)
	defer x.finish()
	defer x.whenOverdue(r)()
	result := reply[R]{sentAt: t.now()}
	got := x.link.pipeline.roundTrip(ctx, r, x.sentBearer)
	x.connected = got.connected
	switch got.err {
	case nil:
		result.body, _ = got.body.(R)
		return result, x.checkHeader(result.body.GetHeader())
	case error(errNoStream):
		return result, errNoStream
	}
	return result, x.failed(got.err)
}

// unary sends a request as a call of its own, once it has its turn.
func unary[R response](ctx context.Context, t *transport, to *endpoint, r *rpc) (result reply[R], failure *Error) {
	if turns := to.turns[r.lane]; turns != nil {
		waited, failure := turns.enter(ctx, r)
		if failure != nil {
			return result, failure
		}
		defer turns.leave()
		switch {
		case !waited:
		case r.lane == probes && t.endpoints.seenRevision() > 0 && t.endpoints.isOwn(to):
			// An earlier probe has got the header.
			return result, nil
		case t.endpoints.choose(r.lane) != to:
			return result, errChooseAgain
		}
	}
	x := t.newExchange(ctx, to, r.lane)
	defer x.finish()
	defer x.whenOverdue(r)()
	result.sentAt = t.now()
	result.body = result.body.ProtoReflect().New().Interface().(R)
	if failure := x.invoke(r.method, r.request, result.body, r.timeLeft()); failure != nil {
		return result, failure
	}
	return result, x.checkHeader(result.body.GetHeader())
}
