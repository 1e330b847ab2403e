package fencepost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// maxMessageBytes leaves room for a page of 1 MiB, which JSON's names and escapes can make several times larger.
const maxMessageBytes = 16 << 20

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
	// hasStreamed is true once a stream to any endpoint has delivered a result.
	hasStreamed atomic.Bool
	// warnedOfTurns is true once the client has logged that its waiters take turns.
	warnedOfTurns atomic.Bool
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
	request any
	lane    lane
	// timeout counts from the send. The deadline also limits the wait for a turn.
	timeout  time.Duration
	deadline time.Time
	// wasHurried is true once an attempt of the call has had a shortened long poll.
	wasHurried bool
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
	return rpc{method: "Get", request: &pb.GetRequest{Domain: domain, Freshness: "FRESHNESS_LOCAL"}, lane: probes}
}

// reply is a valid response.
type reply[R response] struct {
	body *R
	// sentAt was read just before the attempt that got this response was sent.
	sentAt time.Duration
	// earlierUnknown reports whether an earlier attempt of the call may have taken effect.
	earlierUnknown bool
}

// errChooseAgain means that a better way appeared while a request waited for its turn. The request was not sent.
var errChooseAgain = &Error{}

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
	if get, ok := r.request.(*pb.GetRequest); ok && r.lane == probes && t.sharesProbes() {
		// The probe of an earlier attempt may have got the header since.
		if t.endpoints.seenRevision() > 0 {
			return reply[R]{}, nil
		}
		return reply[R]{}, t.identify(ctx, to, get.Domain, r.timeLeft())
	}
	if r.lane == renewals {
		t.reportRenewal(to)
	}
	if !t.mayStream(r) {
		return unary[R](ctx, t, to, r)
	}
	x := t.newExchange(ctx, to, r.lane)
	result := reply[R]{sentAt: t.now()}
	stop := x.whenOverdue(r, func() {})
	got := to.pipeline.roundTrip(ctx, r, x.pool)
	stop()
	x.connected.Store(got.connected)
	switch got.err {
	case nil:
		result.body, _ = got.body.(*R)
		return result, checkHeader(x, result.body)
	case errNoStream:
		return unary[R](ctx, t, to, r)
	}
	return result, x.operationFailed(got.err)
}

// mayStream is false in a bubble, because the reader of a stream would keep the bubble's time from advancing.
func (t *transport) mayStream(r *rpc) bool { return r.lane.isPipelined() && !t.inBubble }

// unary sends a request on a connection of its own, once its lane has one to spare.
func unary[R response](ctx context.Context, t *transport, to *endpoint, r *rpc) (result reply[R], failure *Error) {
	turns := to.unary[r.lane]
	waited, failure := turns.enter(ctx, r)
	if waited && r.lane == polls && !t.warnedOfTurns.Swap(true) {
		slog.Warn("fencepost: there are more waiters than long polls, so the waiters can lose their order: "+
			"let proxies forward WebSockets, or raise Config.MaxLongPolls", "endpoint", to.address, "limit", t.maxLongPolls)
	}
	if failure != nil {
		return result, failure
	}
	leave := sync.OnceFunc(turns.leave)
	defer leave()
	switch {
	case !waited:
	case r.lane == probes && t.endpoints.seenRevision() > 0 && t.endpoints.isOwn(to):
		// An earlier probe has got the header.
		return result, nil
	case t.endpoints.choose(r.lane) != to, t.mayStream(r) && !to.pipeline.hasFallenBack():
		return result, errChooseAgain
	}
	timeout := r.timeLeft()
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, silence(timeout))
	defer cancel()
	x := t.newExchange(ctx, to, r.lane)
	// The node ends a long poll within the timeout that it is told.
	if share := turns.pollTime(); r.lane.mayWait() && share < timeout {
		timeout = share
		x.hurried, r.wasHurried = !r.wasHurried, true
	}
	// The retry of an overdue attempt must not wait for its turn.
	defer x.whenOverdue(r, leave)()
	result.sentAt = t.now()
	body, failure := x.post(r.method, "application/json", encode(r.request), timeout)
	if failure != nil {
		return result, failure
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, maxMessageBytes))
	if err != nil {
		return result, x.broken(err)
	}
	result.body, failure = decode[R](x, data)
	return result, failure
}

// silence is the error of a request that got no response in this time.
type silence time.Duration

func (s silence) Error() string {
	return fmt.Sprintf("no response within %v", time.Duration(s).Round(time.Millisecond))
}

// exchange is one request with its response. It reports each result to the connection policy.
type exchange struct {
	*transport
	ctx       context.Context
	to        *endpoint
	lane      lane
	pool      *http.Transport
	connected atomic.Bool
	// hurried is true for the first shortened long poll of a call.
	hurried bool
	// keepsEndpoint is true for a liveness check and a lifeline, whose failures must not move other calls.
	keepsEndpoint bool
	// sentAt is a time of the policy.
	sentAt time.Duration
	// turn and generation are the endpoint's counts at the start, so that calls that fail together count once.
	turn, generation uint32
	sentBearer       string
}

func (t *transport) newExchange(ctx context.Context, to *endpoint, l lane) *exchange {
	return &exchange{
		transport:  t,
		ctx:        ctx,
		to:         to,
		lane:       l,
		sentAt:     t.endpoints.now(),
		turn:       to.turn.Load(),
		generation: to.generation.Load(),
		pool:       to.poolOf(l).Load(),
		sentBearer: t.bearerToken(),
	}
}

// checkHeader validates and records the source of a response. The body is nil if it could not be decoded.
func checkHeader[R response](x *exchange, body *R) *Error {
	if body == nil || (*body).GetHeader().NodeID == "" {
		return x.fail(unexpected("the response is not one of a Fencepost node"))
	}
	failure := x.endpoints.learn(x.to, (*body).GetHeader())
	if failure == nil && !x.keepsEndpoint {
		x.report(nil)
	}
	return failure
}

func (x *exchange) fail(failure *Error) *Error {
	failure.Message = x.to.address + ": " + failure.Message
	if failure.Code == codeUnauthenticated && x.replaceBearer() {
		failure.Retryable = true
	}
	switch {
	case x.keepsEndpoint:
		return failure
	case failure.Code == CodeUnexpectedAnswer && x.endpoints.seenRevision() > 0:
		// Settings that have worked are not mistaken. A proxy responds by itself until it has loaded its routes.
		failure.Code, failure.Retryable = CodeUnreachable, true
	case failure.Code == CodeUnreachable:
		x.to.turn.CompareAndSwap(x.turn, x.turn+1)
	}
	// A healthy node can miss a short timeout. If all waiters then reconnected, many would lose their queue positions.
	if x.hurried && (failure.Code == "NO_LEADER" || failure.Code == codeTimedOut) {
		return failure
	}
	x.report(failure)
	return failure
}

// operationFailed reports the error of a pipelined operation.
func (x *exchange) operationFailed(err error) *Error {
	shared, ok := err.(*Error)
	if !ok {
		return x.broken(err)
	}
	failure := *shared
	return x.fail(&failure)
}

// replaceBearer follows a denial, and reports whether a retry may have another bearer token.
func (x *exchange) replaceBearer() bool {
	if x.wasRotated(x.sentBearer) {
		return true
	}
	return x.bearerCallback != nil && x.bearerCallback.replace(x.sentBearer)
}

// broken reports an error of the network, a timeout or a cancellation.
func (x *exchange) broken(err error) *Error {
	failure := &Error{Code: CodeUnreachable, Retryable: true, OutcomeUnknown: x.connected.Load(), cause: err}
	if context.Cause(x.ctx) == errMoved {
		failure.cause = errMoved
	} else if x.ctx.Err() != nil {
		timedOut, ok := errors.AsType[silence](context.Cause(x.ctx))
		if !ok {
			return failure
		}
		// The cause is not the context's error, which a caller would mistake for its own deadline.
		failure.cause = timedOut
	} else if mistake := x.diagnose(x.ctx, x.to.address, err); mistake != nil {
		failure.cause = mistake
		// Settings that have worked are not mistaken. The node may be in the middle of a change of its certificates.
		if x.endpoints.seenRevision() == 0 {
			failure.Code, failure.Retryable = CodeUnexpectedAnswer, false
		}
	}
	failure.Message = failure.cause.Error()
	return x.fail(failure)
}
