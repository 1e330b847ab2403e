package fencepost

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

const (
	maxRenewLeases = 1000
	// maxSplitAgain is the number of denied leases up to which each retry splits them again, because the role for some
	// of them may have returned.
	maxSplitAgain = 32
	// An overdue attempt stays open until it has taken at least lateFactor times as long.
	lateFactor = 5
	// hasten moves the renewals of the next hastenWindow into the next hastenSpread.
	hastenWindow = 5 * time.Second
	hastenSpread = time.Second
)

// renewal is the schedule of one lease. The mutex of [renewer] guards it.
type renewal struct {
	lease *Lease
	// due is the time of the next call. The lease may join a call from earliest on.
	earliest, due time.Duration
	inFlight      bool
	failures      int
	// denied reports whether a node has denied the lease since its last renewal.
	denied bool
	// extraAt is the time of a renewal that the lifeline has asked for, or Forever.
	extraAt time.Duration
}

// renewer renews all leases of a client in batches, and ends those whose safe deadline passes. Each call has its own
// goroutine, so a call that hangs delays neither the report of a loss nor other calls.
type renewer struct {
	transport *transport
	// wakeUp makes the loop run before wakeAt.
	wakeUp chan struct{}

	mu       sync.Mutex
	renewals []*renewal
	wakeAt   time.Duration
	stopped  bool
	// lastTook is the duration of the last successful attempt.
	lastTook time.Duration
}

func newRenewer(t *transport) *renewer {
	return &renewer{transport: t, wakeUp: make(chan struct{}, 1), wakeAt: Forever}
}

// add starts to renew a lease. It returns false after stop.
func (r *renewer) add(lease *Lease, sentAt, now time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.stopped {
		return false
	}
	added := &renewal{lease: lease, extraAt: Forever}
	added.confirmed(sentAt)
	r.renewals = append(r.renewals, added)
	if r.wakeAt == Forever {
		// The loop sleeps for longer than times.ClockCheck only while it has no lease.
		r.wakeBy(0)
	}
	r.wakeBy(min(added.due, now+checkInterval(lease.ttl)))
	return true
}

// stop rejects further leases, and returns the current ones.
func (r *renewer) stop() (leases []*Lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stopped = true
	for _, each := range r.renewals {
		leases = append(leases, each.lease)
	}
	return leases
}

// ended drops the only lease at once, so that it does not keep a client of one request from being collected.
func (r *renewer) ended(lease *Lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.renewals) == 1 && r.renewals[0].lease == lease {
		r.renewals = slices.Delete(r.renewals, 0, 1)
	}
}

// shortestGrace returns Forever if no lease has a crash grace.
func (r *renewer) shortestGrace() time.Duration {
	shortest := Forever
	r.eachWithGrace(func(each *renewal) { shortest = min(shortest, each.lease.crashGrace) })
	return shortest
}

// lifelineBroke schedules a renewal, which saves the leases even if no lifeline can be opened.
func (r *renewer) lifelineBroke() {
	settled := r.transport.now() + times.LifelineSettle
	at := settled + jitter(times.LifelineHarmless-times.LifelineSettle)
	r.eachWithGrace(func(each *renewal) {
		each.lease.update(func() { each.lease.jeopardy.begin(settled) })
		each.renewBy(at)
		r.wakeBy(each.due)
	})
}

// lifelineResumed starts a renewal, which reveals whether the break has outlasted the grace.
func (r *renewer) lifelineResumed() {
	now := r.transport.now()
	r.eachWithGrace(func(each *renewal) {
		each.renewBy(now)
		r.wakeBy(now)
	})
}

// hasten starts the next renewals early, because they need a new connection, for which a large fleet may queue.
func (r *renewer) hasten() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.transport.now()
	at := now + jitter(hastenSpread)
	for _, each := range r.renewals {
		if each.due <= now+hastenWindow {
			each.earliest, each.due = min(each.earliest, at), min(each.due, at)
			r.wakeBy(each.due)
		}
	}
}

func (r *renewer) eachWithGrace(visit func(*renewal)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, each := range r.renewals {
		if each.lease.crashGrace > 0 {
			visit(each)
		}
	}
}

// wakeBy wakes the loop only if it would sleep too long, because each step visits all leases.
func (r *renewer) wakeBy(at time.Duration) {
	if at >= r.wakeAt {
		return
	}
	r.wakeAt = at
	select {
	case r.wakeUp <- struct{}{}:
	default:
	}
}

func (r *renewer) run(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-time.After(r.step(ctx)):
		case <-r.wakeUp:
		case <-ctx.Done():
		}
	}
}

// step checks every lease, starts the calls that are due, and returns the time until the next step.
func (r *renewer) step(ctx context.Context) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	clocks := r.transport.moment()
	now, delay := clocks.time, times.ClockCheck
	var allowed, denied []*renewal
	r.renewals = slices.DeleteFunc(r.renewals, func(each *renewal) bool {
		left, jeopardyOver, _ := each.lease.check(clocks)
		if left == 0 {
			return true
		}
		delay = min(delay, left, checkInterval(each.lease.ttl))
		// Only a renewal ends the jeopardy. After a failure, the backoff still applies, as does the lifeline's delay.
		if jeopardyOver != nil && each.failures == 0 && each.extraAt == Forever {
			each.earliest = now
		}
		switch {
		case each.inFlight:
		case each.earliest > now:
			delay = min(delay, each.due-now)
		case each.denied:
			// A node denies a whole call for one lease, so these never share a call with the others.
			denied = append(denied, each)
		default:
			allowed = append(allowed, each)
		}
		return false
	})
	for _, group := range [][]*renewal{allowed, denied} {
		for batch := range slices.Chunk(group, maxRenewLeases) {
			for _, each := range batch {
				each.inFlight = true
			}
			go r.renew(ctx, batch)
		}
	}
	if len(r.renewals) == 0 {
		r.wakeAt = Forever
		return Forever
	}
	r.wakeAt = now + delay
	return delay
}

// renew makes one attempt for the batch. The next step retries a failure, usually at another endpoint. It also
// retries an overdue attempt, whose late response still counts.
func (r *renewer) renew(ctx context.Context, batch []*renewal) {
	var leases []*pb.LeaseRef
	shortest := day
	for _, each := range batch {
		leases = append(leases, each.lease.own)
		shortest = min(shortest, each.lease.ttl)
	}
	t, request := r.transport, renewalOf(leases...)
	request.dueAfter = r.dueAfter(shortest)
	// On a slow link, only the late first response of a new connection shows that it works.
	request.timeout = max(lateFactor*request.dueAfter, min(shortest/2, times.LateRenewal))
	// owned is true until the attempt has ended or is overdue. The mutex guards it.
	owned := true
	request.overdue = func(failure *Error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if owned {
			owned = false
			r.retry(batch, failure)
		}
	}
	request.deadline = time.Now().Add(max(shortest, request.timeout))
	got, _, failure := attempt[*pb.RenewResponse](ctx, t, &request)
	if failure == nil && len(got.body.Results) != len(batch) {
		failure = unexpected("the renewal of %d leases has %d results", len(batch), len(got.body.Results))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	isLate := !owned
	owned = false
	switch {
	case failure == nil:
		r.record(batch, got, isLate)
	case isLate:
	case failure.Code == codePermissionDenied && isWorthSplitting(batch):
		// Repeated halving finds the denied leases. Roles go by prefix, so sorting keeps those together.
		slices.SortFunc(batch, func(a, b *renewal) int { return cmp.Compare(a.lease.ref.Domain, b.lease.ref.Domain) })
		go r.renew(ctx, batch[:len(batch)/2])
		go r.renew(ctx, batch[len(batch)/2:])
	default:
		r.retry(batch, failure)
	}
}

// dueAfter allows for the duration of the last renewal, so that a slow cluster gets no extra calls.
func (r *renewer) dueAfter(ttl time.Duration) time.Duration {
	usual := ask(r.transport.endpoints, func(p *connectionPolicy, _ time.Duration) time.Duration {
		return p.overdueAfter(r.transport.attemptTimeout(ttl), ttl)
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	return max(usual, min(r.lastTook*3/2, ttl/3))
}

// retry needs the mutex.
func (r *renewer) retry(batch []*renewal, failure *Error) {
	now := r.transport.now()
	for _, each := range batch {
		each.inFlight = false
		each.failed(failure, now)
		r.wakeBy(each.due)
	}
}

// record needs the mutex. If the response is late, a retry may be in flight.
func (r *renewer) record(batch []*renewal, got reply[*pb.RenewResponse], isLate bool) {
	now := r.transport.moment()
	r.lastTook = now.time - got.sentAt
	for at, each := range batch {
		each.inFlight = each.inFlight && isLate
		switch result := got.body.Results[at]; {
		case result.GetLive() != nil:
			if inJeopardy := each.lease.renewed(got.sentAt, now); inJeopardy {
				r.wakeBy(now.time)
			}
			each.confirmed(got.sentAt)
		case result.GetEnded() != nil:
			each.lease.end(lossOf(each.lease.ref, result.GetEnded()))
		default:
			each.failed(unexpected("the renewal has a result that this client does not know"), now.time)
		}
		r.wakeBy(each.due)
	}
}

func renewalOf(leases ...*pb.LeaseRef) rpc {
	return rpc{method: "Renew", request: &pb.RenewRequest{Leases: leases}, lane: renewals}
}

func isWorthSplitting(batch []*renewal) bool {
	newlyDenied := slices.ContainsFunc(batch, func(each *renewal) bool { return !each.denied })
	return len(batch) > 1 && (newlyDenied || len(batch) <= maxSplitAgain)
}

// confirmed schedules the next renewal up to 15 % before a third of the TTL, so that clients do not renew in step.
func (e *renewal) confirmed(sentAt time.Duration) {
	ttl := e.lease.ttl
	e.failures, e.denied = 0, false
	e.due = sentAt + ttl/3 - jitter(ttl/20)
	// The window covers the jitter, so leases that shared one call also share the next.
	e.earliest = e.due - ttl/20
	if sentAt >= e.extraAt {
		e.extraAt = Forever
	}
	e.renewBy(e.extraAt)
}

// renewBy asks for a renewal that is sent at this time, even if an earlier one succeeds.
func (e *renewal) renewBy(at time.Duration) {
	e.extraAt = at
	e.earliest = min(e.earliest, at)
	e.due = min(e.due, at)
}

func (e *renewal) failed(failure *Error, now time.Duration) {
	e.lease.renewalFailed(failure)
	e.denied = e.denied || failure.Code == codePermissionDenied
	e.failures++
	var backoff time.Duration
	if e.failures > 1 {
		backoff = min(times.RenewBackoff<<min(e.failures-2, 10), times.MaxRenewBackoff)
	}
	e.earliest = now + backoff/2
	e.due = e.earliest + jitter(backoff/2)
}
