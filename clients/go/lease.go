package fencepost

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// LeaseInfo describes a lease as the cluster granted it.
type LeaseInfo struct {
	// Domain is the leased domain. For a semaphore it is the granted slot, such as "gpu#2".
	Domain string
	// Token is the fencing token. It is higher than the token of every earlier lease on the domain, except that
	// shared leases that overlap have the same token.
	Token int64
	// Issuer is the source of the token as guards store it: "fencepost:" followed by the cluster's name.
	Issuer string
	// Incarnation is the cluster's id, which is new at each bootstrap.
	Incarnation string
	// Holder is the name that the holder chose for itself. It is not verified.
	Holder string
	// Metadata holds the labels that the holder attached. They are not verified.
	Metadata map[string]string
	// TTL is how long the lease lasts after its last renewal.
	TTL time.Duration
	// GrantedAt is the leader's wall clock time at the grant. It is for display only.
	GrantedAt time.Time
	// Shared reports whether the lease is shared. Lists and observations also show each reader's share, as "name#k".
	Shared bool
}

// Info returns the description itself. The method lets a guard accept both a [Lease] and a LeaseInfo.
func (i LeaseInfo) Info() LeaseInfo { return i }

// String returns the domain and the token.
func (i LeaseInfo) String() string { return fmt.Sprintf("%s (token %d)", i.Domain, i.Token) }

// Lease is a lease that this client acquired. The client renews it until it is released or lost. A lost lease stays
// lost. All methods are safe for concurrent use.
//
// Send the token with every protected operation, and let the resource check it. [Lease.Context] and [Lease.Err] only
// avoid wasted work, because the process may be paused right after a check.
type Lease struct {
	LeaseInfo

	client *Client
	// ref and ttl are copies, because a caller can change the exported fields.
	ref *pb.LeaseRef
	ttl time.Duration
	// own is what Renew and Release name.
	own         *pb.LeaseRef
	hasCoolDown bool
	crashGrace  time.Duration
	ctx         *leaseContext
	// settled is closed when the lease has ended and its Release call, if any, has returned with releaseErr.
	settled    chan struct{}
	releaseErr error
	// workFailed says whether the work's last run has failed. Work may still fail after the close of the client.
	workFailed atomic.Bool
	// run is set in the lease of a schedule, and runSucceeded once its job has returned nil while the lease was held.
	run          *pb.Run
	runSucceeded atomic.Bool

	mu sync.Mutex
	// deadline is the safe deadline on the client's clock.
	deadline time.Duration
	// renewalErr is the error of the last renewal, or nil if that succeeded.
	renewalErr error
	// cause says why the lease has ended. It is set once.
	cause    error
	jeopardy jeopardy
	// progressTimeout counts from progressAt, unless it is 0.
	progressTimeout, progressAt time.Duration

	// The remaining fields change only while the lease is held, so they need no lock after its end.

	// work ends with the work that the client runs under the lease. It is nil without such work.
	work    context.Context
	endWork context.CancelFunc
	// workErr is the error of the work's last run, for the listener.
	workErr error
	// selfReporting means that a callback gets the loss, so that a warning would be a duplicate.
	selfReporting bool
}

// safeTime returns how long a confirmed call keeps a lease safe, counted from just before its send. It leaves 1 % for
// the rates of the clocks, and a margin for the time between the holder's check and its action.
func safeTime(ttl time.Duration) time.Duration {
	return ttl - ttl/100 - max(times.MinMargin, ttl/50)
}

// hold starts to renew a lease whose last confirmed call was sent at sentAt.
func (c *Client) hold(info LeaseInfo, own *pb.LeaseRef, sentAt time.Duration, terms Options) (*Lease, error) {
	now := c.transport.moment()
	lease := &Lease{
		LeaseInfo:   info,
		client:      c,
		ref:         &pb.LeaseRef{Domain: info.Domain, Token: info.Token},
		ttl:         info.TTL,
		own:         own,
		hasCoolDown: terms.CoolDown > 0,
		crashGrace:  terms.CrashGrace,
		settled:     make(chan struct{}),
		deadline:    sentAt + safeTime(info.TTL),
		jeopardy:    jeopardy{checked: now},
	}
	lease.ctx = newLeaseContext(context.Background(), lease)
	c.pending.Add(1)
	if !c.renewer.add(lease, sentAt, now.time) {
		c.pending.Done()
		return nil, ErrClosed
	}
	lease.requireProgress(terms.ProgressTimeout)
	return lease, nil
}

// Context returns a context that is cancelled when the lease ends. [context.Cause] then returns the same as [Lease.Err].
//
// Its Err and Done methods read the clock, so they are correct immediately after a process pause. A context that is
// derived from it, and a Done channel that was obtained earlier, follow as soon as the client's timer runs.
func (l *Lease) Context() context.Context { return l.ctx }

// Err reads the clock and returns nil until the lease has ended, so also in [StateJeopardy]. It then returns a
// [LostError], [ErrReleased] or [ErrClosed].
func (l *Lease) Err() error {
	_, cause := l.update(nil)
	return cause
}

// Remaining reads the clock and returns the time until the safe deadline, or 0 if the lease has ended. Each renewal
// moves that deadline.
func (l *Lease) Remaining() time.Duration {
	left, _ := l.update(nil)
	return left
}

// ReportFailure marks the work as failed, so that the history does not show it as a success. Call it before
// [Lease.Release], which cannot see the work's error. WithLease, WithLeases, Elect, Group and Schedule report the error
// that their function returns. The [Listener] gets err, and the cluster never does. A nil err has no effect.
func (l *Lease) ReportFailure(err error) {
	// A program's test may have built the lease itself.
	if err != nil && l.client != nil {
		l.setWorkErr(err)
	}
}

// Release ends the lease, so that the next waiter gets the domain at once. Call it after the work has finished. It
// cancels the lease's context first, and may be called again.
//
// Release returns a [LostError] if the lease had been lost. It waits for the cluster until ctx ends, and at most for
// [Config.CallTimeout]. The client keeps trying in the background for one TTL, after which the lease has expired anyway.
func (l *Lease) Release(ctx context.Context) error {
	return l.release(ctx, l.client.transport.callTimeout)
}

func (l *Lease) release(ctx context.Context, timeout time.Duration) error {
	if lost, ok := l.end(ErrReleased).(*LostError); ok {
		return lost
	}
	select {
	case <-l.settled:
		return l.releaseErr
	case <-ctx.Done():
		return contextError(ctx)
	case <-time.After(timeout):
		const message = " is not confirmed yet, and continues in the background"
		return &Error{Code: CodeUnreachable, Message: "the release of " + l.ref.Domain + message, Retryable: true, OutcomeUnknown: true}
	}
}

// update is the only way to the lease's state. It ends the lease if a deadline has passed, and otherwise calls
// change under the lock. So a response after the deadline cannot revive the lease, even if no timer has run yet.
func (l *Lease) update(change func()) (left time.Duration, cause error) {
	l.mu.Lock()
	wasHeld := l.cause == nil
	if wasHeld {
		now := l.client.transport.now()
		hangsAt := l.progressAt + l.progressTimeout
		if l.progressTimeout > 0 && hangsAt <= min(now, l.deadline) {
			l.cause = &LostError{Domain: l.ref.Domain, Token: l.ref.Token, Reason: reasonNoProgress}
		} else if now >= l.deadline {
			l.cause = &LostError{Domain: l.ref.Domain, Token: l.ref.Token, Reason: "deadline", RenewalErr: l.renewalErr}
		} else if change != nil {
			change()
		}
		left = l.deadline - now
	}
	cause = l.cause
	l.mu.Unlock()
	if cause == nil {
		return left, nil
	}
	// Every caller cancels, so that none sees an ended lease with a live context.
	l.ctx.cancel(cause)
	if wasHeld {
		go l.settle(cause)
	}
	return 0, cause
}

// end ends the lease unless it has already ended, and returns the cause that counts.
func (l *Lease) end(cause error) error {
	_, first := l.update(func() { l.cause = cause })
	if cause == ErrReleased && l.work != nil {
		l.endWork()
	}
	return first
}

// renewed applies a successful renewal, and reports whether the lease is still in jeopardy.
func (l *Lease) renewed(sentAt time.Duration, now moment) (inJeopardy bool) {
	l.update(func() {
		l.deadline, l.renewalErr = max(l.deadline, sentAt+safeTime(l.ttl)), nil
		l.jeopardy.check(now, l.ttl)
		l.jeopardy.renewed(sentAt)
		inJeopardy = l.jeopardy.over != nil
	})
	return inJeopardy
}

func (l *Lease) renewalFailed(err error) {
	l.update(func() { l.renewalErr = err })
}

// settle tells the cluster that the lease has ended.
func (l *Lease) settle(cause error) {
	defer l.client.pending.Done()
	defer close(l.settled)
	l.client.renewer.ended(l)
	if l.hasHung() {
		// Hung work may never let a callback report the loss. It may also hang in the logger, which must not delay the release.
		go slog.Warn(cause.Error())
	} else if lost, ok := cause.(*LostError); ok {
		l.warnOfLoss(lost)
	} else if cause == ErrClosed && l.work != nil {
		<-l.work.Done()
	}
	// After either deadline the cluster may still have the lease, and a release spares the next holder the wait. A
	// lease with a cool-down must expire instead, because only an expiry starts the cool-down.
	lost, isLost := cause.(*LostError)
	endedByCluster := isLost && lost.Reason != "deadline" && lost.Reason != reasonNoProgress
	if endedByCluster || (isLost && l.hasCoolDown) {
		return
	}
	got, err := l.sendRelease(isLost)
	l.releaseErr = err
	if err != nil || got.body.Released {
		return
	}
	// The holder stopped before its safe deadline, so an expiry by the TTL came after the work and is no loss.
	if lost := lossOf(l.ref, got.body.Ended); lost.By == "lifeline" || (lost.Reason != "expired" && lost.Reason != "unspecified") {
		l.releaseErr = lost
		if _, warned := cause.(*LostError); !warned {
			l.warnOfLoss(lost)
		}
	}
}

// sendRelease releases the lease with the outcome of its work.
func (l *Lease) sendRelease(isLost bool) (reply[*pb.ReleaseResponse], error) {
	request := pb.ReleaseRequest{Lease: l.own}
	switch {
	case l.hasHung():
		request.Outcome = pb.WorkOutcome_WORK_OUTCOME_NO_PROGRESS
	case isLost:
		request.Outcome = pb.WorkOutcome_WORK_OUTCOME_ABANDONED
	case l.workFailed.Load():
		request.Outcome = pb.WorkOutcome_WORK_OUTCOME_FAILED
	case l.runSucceeded.Load():
		request.Outcome = pb.WorkOutcome_WORK_OUTCOME_SUCCEEDED
	}
	limits := callLimits{timeout: l.ttl, attempt: l.client.transport.attemptTimeout(l.ttl)}
	return cleanUp[*pb.ReleaseResponse](l.client, "Release", &request, limits)
}

func (l *Lease) warnOfLoss(lost *LostError) {
	if !l.selfReporting {
		slog.Warn(lost.Error())
	}
}
