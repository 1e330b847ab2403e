package fencepost

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"
	"uuid"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// Acquire requests a lease on domain, and waits in the domain's queue for up to [Options.Wait]. The client renews the
// lease until [Lease.Release]. Leases are not re-entrant: a second acquire waits for the first, even in one client.
//
// The context governs only the acquire, not the lease. If it ends first, the client withdraws the request, and any
// grant with it.
//
// The error is a [NotGrantedError], an [Error], [ErrClosed] or the context's error.
func (c *Client) Acquire(ctx context.Context, domain string, options Options) (*Lease, error) {
	return c.acquireFor(ctx, domain, options, nil)
}

// acquireFor acquires the lease of a schedule's next run, or a plain lease if schedule is nil.
func (c *Client) acquireFor(ctx context.Context, domain string, options Options, schedule *pb.ScheduleSpec) (*Lease, error) {
	if err := options.validate(domain); err != nil {
		return nil, err
	}
	options.Metadata = maps.Clone(options.Metadata)
	return (&acquisition{Client: c, domain: domain, options: options, schedule: schedule}).acquire(ctx)
}

// acquisition is one call of [Client.Acquire].
type acquisition struct {
	*Client
	domain   string
	options  Options
	schedule *pb.ScheduleSpec
	started  time.Time
	// seen is the revision that REQUEST_TOO_OLD gave for the next request id.
	seen int64
	// yieldsToQuota makes a full quota end the retries of a call.
	yieldsToQuota bool
	lifelineID    string
}

// acquire runs the acquisition as work that [Client.Close] ends, and reports its result to the listener.
func (a *acquisition) acquire(ctx context.Context) (*Lease, error) {
	ctx, finish, err := a.begin(ctx)
	if err != nil {
		return nil, err
	}
	defer finish()
	a.started = time.Now()
	lease, err := a.run(ctx)
	if a.transport.listener != nil {
		a.report(ctx, lease, err)
	}
	return lease, err
}

// waitLeft is negative once the wait has ended.
func (a *acquisition) waitLeft() time.Duration { return a.options.Wait - time.Since(a.started) }

// timeLeft returns the limit for the next call. All calls end within the wait plus one call timeout.
func (a *acquisition) timeLeft() time.Duration {
	return min(a.waitLeft(), times.PollTimeout) + a.transport.callTimeout
}

func (a *acquisition) limits() callLimits {
	return callLimits{timeout: a.timeLeft(), attempt: a.transport.attemptTimeout(cmp.Or(a.options.TTL, times.DefaultTTL))}
}

// waitsAfter reports whether the wait outlasts the error. If so, it has paused.
func (a *acquisition) waitsAfter(ctx context.Context, err error) bool {
	if !callError(err).Retryable || a.waitLeft() <= 0 {
		return false
	}
	a.retrying(a.domain, a.options, err)
	pause(ctx, times.AcquirePause)
	return true
}

func (a *acquisition) run(ctx context.Context) (held *Lease, _ error) {
	if err := a.readRevision(ctx); err != nil {
		return nil, err
	}
	if err := a.transport.requireOneCluster(ctx, a.domain); err != nil {
		return nil, err
	}
	// In a bubble, the reader of a lifeline would keep the time from advancing.
	if a.transport.inBubble {
		a.options.CrashGrace = 0
	}
	if a.options.CrashGrace > 0 {
		// A lifeline that hangs must leave time for the Acquire call.
		opening, cancel := context.WithTimeout(ctx, a.timeLeft()/2)
		a.lifelineID = a.lifeline.use(opening)
		cancel()
		defer func() {
			if held == nil {
				a.lifeline.done()
			} else {
				context.AfterFunc(held.ctx, a.lifeline.done)
			}
		}()
	}
	for ctx.Err() == nil {
		lease, again, err := a.request(ctx)
		if !again || a.timeLeft() <= times.AcquirePause {
			return lease, err
		}
		pause(ctx, times.AcquirePause)
	}
	return nil, contextError(ctx)
}

// readRevision makes sure that even the client's first request has a seen revision. The cluster needs it to reject a
// delayed copy of a request that it has forgotten, which it would otherwise grant a second time.
func (a *acquisition) readRevision(ctx context.Context) error {
	for first := true; a.transport.endpoints.seenRevision() == 0; first = false {
		limits := a.limits()
		if first && a.options.OnRetry == nil && a.options.Wait > a.transport.callTimeout+times.FirstWarning {
			limits.timeout = min(limits.timeout, times.FirstWarning)
		}
		_, err := call[*pb.GetResponse](ctx, a.transport, probe(a.domain), limits)
		if err == nil {
			break
		}
		if !a.waitsAfter(ctx, err) {
			// No Acquire call has been sent.
			callError(err).OutcomeUnknown = false
			return err
		}
	}
	return nil
}

// request repeats the Acquire call with one new request id until that id is granted, is rejected or has ended. A grant
// is either returned or withdrawn. The result "again" means that only another id can still succeed.
func (a *acquisition) request(ctx context.Context) (lease *Lease, again bool, err error) {
	request := &pb.AcquireRequest{
		Domain:       a.domain,
		RequestId:    uuid.NewV4().String(),
		Holder:       a.transport.holder,
		TtlMs:        toMillis(a.options.TTL),
		WaitMs:       toMillis(min(max(a.waitLeft(), 0), times.MaxWait)),
		WaitForever:  a.waitLeft() > times.MaxWait,
		Metadata:     a.options.Metadata,
		CoolDownMs:   toMillis(a.options.CoolDown),
		Slots:        uint32(a.options.Slots),
		SeenRevision: max(a.seen, a.transport.endpoints.seenRevision()),
		MinHoldMs:    toMillis(a.options.MinHold),
		Shared:       a.options.Shared,
		CrashGraceMs: toMillis(a.options.CrashGrace),
		LifelineId:   a.lifelineID,
		Schedule:     a.schedule,
	}
	// live is true while the id may hold a lease or a queue position, or a delayed copy of the call may still get one.
	live := false
	// The withdrawal is deferred so that it also follows a panic in OnRetry.
	defer func() {
		if live && lease == nil {
			a.withdraw(request)
		}
	}()
	r := rpc{method: "Acquire", request: request, lane: changes, yieldsToQuota: a.yieldsToQuota}
	if request.WaitMs > 0 {
		r.lane = joins
	}
	var poll, slack time.Duration
	for {
		limits := a.limits()
		limits.poll, limits.slack = poll, slack
		r.tellsDeadline = request.LifelineId != "" && r.lane != polls
		poll = 0
		got, err := call[*pb.AcquireResponse](ctx, a.transport, r, limits)
		if err != nil {
			failure := callError(err)
			live = live || failure.OutcomeUnknown
			// A queue position survives a failover, so the same id is retried until the wait ends.
			if a.waitsAfter(ctx, err) {
				continue
			}
			a.seen = max(a.seen, failure.revision)
			return nil, failure.Code == codeRequestTooOld, err
		}
		switch body := got.body; {
		case body.GetGranted() != nil:
			live = true
			return a.accept(ctx, request, got)
		case body.GetQueued() != nil:
			live = true
			poll, slack = times.PollTimeout, fromMillis(body.GetQueued().SlackMs)
			r.lane = polls
			// The cluster ends the wait with wait_over, unless WaitForever or a failover has extended it.
			if a.waitLeft() <= 0 {
				return nil, false, a.notGranted("wait_over", body.GetQueued().Current, body.Header)
			}
		case body.GetNotGranted() != nil:
			// After wait_over the cluster has recorded the id as ended, so no copy of the call can be granted.
			waitOver := reasonOf(body.GetNotGranted().Reason) == "wait_over"
			live = !waitOver && (live || got.earlierUnknown)
			return nil, false, a.rejection(body)
		case body.GetEnded() != nil:
			live = false
			return nil, true, a.timedOut("the request ended (" + reasonOf(body.GetEnded().Reason) + ") before its grant arrived")
		default:
			live = true
			return nil, false, unexpected("the acquire of %s has an outcome that this client does not know", a.domain)
		}
	}
}

func (a *acquisition) rejection(body *pb.AcquireResponse) *NotGrantedError {
	reason := reasonOf(body.GetNotGranted().Reason)
	// If the wait ran out between two request ids, the last one did not queue.
	if a.options.Wait > 0 && a.waitLeft() <= 0 && (reason == "held" || reason == "cool_down") {
		reason = "wait_over"
	}
	rejection := a.notGranted(reason, body.GetNotGranted().Current, body.Header)
	rejection.CoolDownLeft = fromMillis(body.GetNotGranted().CoolDownLeftMs)
	return rejection
}

func (a *acquisition) notGranted(reason string, current *pb.Lease, from *pb.ResponseHeader) *NotGrantedError {
	return &NotGrantedError{
		Domain:       a.domain,
		Reason:       reason,
		Current:      infoOf(current, from),
		LifelineNote: current.GetLifeline().GetExplanation(),
	}
}

// accept checks a grant and turns it into a lease. Its results are those of request.
func (a *acquisition) accept(ctx context.Context, request *pb.AcquireRequest, got reply[*pb.AcquireResponse]) (*Lease, bool, error) {
	grant := got.body.GetGranted()
	name := grant.Domain
	if request.Slots > 1 {
		name, _, _ = strings.Cut(name, "#")
	}
	if got.body.RequestId != request.RequestId || name != a.domain || grant.Token <= 0 {
		return nil, false, unexpected("the response to the acquire of %s belongs to another call", a.domain)
	}
	const ignored = "a node ignored the %s of %s, so the grant was withdrawn: upgrade all members first"
	if grant.MinHoldMs != request.MinHoldMs {
		return nil, false, unexpected(ignored, "minimum hold", a.domain)
	}
	if request.Shared && grant.GetShare().GetToken() == 0 {
		return nil, false, unexpected(ignored, "shared mode", a.domain)
	}
	if request.Schedule != nil && grant.GetRun().GetAttempt() == 0 {
		// The error is retryable, so that the job starts when the upgrade has ended.
		return nil, false, &Error{Code: codeNodeBehind, Message: fmt.Sprintf(ignored, "schedule", a.domain), Retryable: true}
	}
	sentAt, hasEnded, err := a.confirm(ctx, grant, got.sentAt)
	if ctx.Err() != nil {
		return nil, false, contextError(ctx)
	}
	if err != nil {
		return nil, hasEnded || a.waitsAfter(ctx, err), err
	}
	terms := a.options
	// A cluster below version 7 drops the option. It also rejects the lifeline, which causes a warning.
	if grant.CrashGraceMs == 0 {
		terms.CrashGrace = 0
	}
	lease, err := a.hold(*infoOf(grant, got.body.Header), ownRefOf(grant), sentAt, terms)
	if err == nil {
		lease.run = grant.Run
	}
	return lease, false, err
}

// confirm returns the time from which the grant's safe deadline counts. If the granting call took at least a third of
// the TTL, as a long poll may, confirm renews the lease first.
func (a *acquisition) confirm(
	ctx context.Context, grant *pb.Lease, sentAt time.Duration,
) (confirmedAt time.Duration, hasEnded bool, err error) {
	ttl := fromMillis(grant.TtlMs)
	safeLeft := func() time.Duration { return safeTime(ttl) - (a.transport.now() - sentAt) }
	for a.transport.now()-sentAt >= min(ttl/3, safeTime(ttl)) {
		limits := callLimits{timeout: min(a.timeLeft(), safeLeft()), attempt: a.transport.attemptTimeout(ttl)}
		if limits.timeout <= 0 {
			return 0, false, a.timedOut("the grant arrived too late to be used, and was withdrawn")
		}
		got, err := call[*pb.RenewResponse](ctx, a.transport, renewalOf(ownRefOf(grant)), limits)
		if err != nil {
			return 0, false, err
		}
		if len(got.body.Results) != 1 || got.body.Results[0].GetLive() == nil {
			return 0, true, a.timedOut("the lease ended before it could be used")
		}
		// A response after the safe deadline does not extend it.
		if safeLeft() > 0 {
			sentAt = got.sentAt
		}
	}
	return sentAt, false, nil
}

func (a *acquisition) timedOut(why string) *Error {
	return &Error{Code: codeTimedOut, Message: a.domain + ": " + why, Retryable: true}
}

// withdraw ends the request's lease or wait in the background, and prevents a later grant.
func (a *acquisition) withdraw(request *pb.AcquireRequest) {
	withdrawal := &pb.WithdrawRequest{Domain: request.Domain, RequestId: request.RequestId}
	a.pending.Go(func() {
		// If the withdrawal fails, the lease expires or the waiter leaves the queue by itself.
		limits := callLimits{timeout: times.Withdraw, attempt: times.FirstAttempt}
		_, _ = cleanUp[*pb.WithdrawResponse](a.Client, "Withdraw", withdrawal, limits)
	})
}

// pause sleeps for at least half of most. The jitter spreads out the clients that failed together.
func pause(ctx context.Context, most time.Duration) { sleep(ctx, most-jitter(most/2)) }
