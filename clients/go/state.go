package fencepost

import (
	"context"
	"errors"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

const reasonJeopardy = "jeopardy"

// State is the state of a [Lease]. [StateLost] and [StateReleased] are final.
type State string

// The states of a [Lease].
const (
	// StateHeld means that the holder may work.
	StateHeld State = "held"
	// StateJeopardy means that the process was paused, or the wall clock has jumped, by more than a third of the TTL. The
	// safe deadline has not passed, but it is unreliable until a later renewal succeeds. The lease's context stays live.
	// A lease with [Options.CrashGrace] is also in jeopardy after its lifeline broke.
	StateJeopardy State = "jeopardy"
	// StateLost means that [Lease.Err] is a [LostError].
	StateLost State = "lost"
	// StateReleased follows [Lease.Release] and [Client.Close].
	StateReleased State = "released"
)

// State reads the clocks and returns the state of the lease.
func (l *Lease) State() State {
	switch _, jeopardyOver, cause := l.check(l.client.transport.moment()); {
	case errors.Is(cause, ErrLost):
		return StateLost
	case cause != nil:
		return StateReleased
	case jeopardyOver != nil:
		return StateJeopardy
	}
	return StateHeld
}

// Check reads the clocks, and returns nil if the lease is surely held. After the lease's end, it returns the error of
// [Lease.Err]. In a jeopardy from a pause or a clock jump, it returns a [LostError] with the Reason "jeopardy", although
// a later renewal may save the lease. A broken lifeline alone does not fail it. A pause can follow any check, so writes
// still need a guard.
func (l *Lease) Check() error {
	now := l.client.transport.moment()
	var isDisturbed bool
	_, cause := l.update(func() {
		l.jeopardy.check(now, l.ttl)
		isDisturbed = l.jeopardy.isDisturbed
	})
	if cause == nil && isDisturbed {
		return &LostError{Domain: l.ref.Domain, Token: l.ref.Token, Reason: reasonJeopardy}
	}
	return cause
}

// AwaitHeld waits while the lease is in [StateJeopardy], and returns nil once it is held. Call it before a step that no
// guard protects. The error is that of [Lease.Err] or of the context.
func (l *Lease) AwaitHeld(ctx context.Context) error {
	for {
		_, jeopardyOver, cause := l.check(l.client.transport.moment())
		if jeopardyOver == nil {
			return cause
		}
		select {
		case <-jeopardyOver:
		case <-l.ctx.Done():
		case <-ctx.Done():
			return contextError(ctx)
		}
	}
}

// check looks for a loss and for jeopardy. The channel is nil unless the lease is in jeopardy.
func (l *Lease) check(now moment) (left time.Duration, jeopardyOver <-chan struct{}, cause error) {
	left, cause = l.update(func() {
		l.jeopardy.check(now, l.ttl)
		jeopardyOver = l.jeopardy.over
	})
	return left, jeopardyOver, cause
}

// checkInterval is the longest time between the renewer's checks of a lease. Any further time counts as a pause.
func checkInterval(ttl time.Duration) time.Duration { return min(ttl/10, times.ClockCheck) }

// jeopardy detects pauses and clock jumps between the checks of one lease. The lease's mutex guards it.
type jeopardy struct {
	checked moment
	// over is nil while the lease is not in jeopardy. A renewal that was sent at since or later closes it.
	over  chan struct{}
	since time.Duration
	// isDisturbed is the part of the jeopardy that comes from a pause or a clock jump, which was noticed at disturbedAt.
	isDisturbed bool
	disturbedAt time.Duration
}

func (j *jeopardy) check(now moment, ttl time.Duration) {
	// Another goroutine has read the clocks later, but got the mutex first.
	if now.time < j.checked.time {
		return
	}
	paused := now.time - j.checked.time - checkInterval(ttl)
	// A pause of a virtual machine may show only when the wall clock is corrected.
	jumped := (now.wallOffset - j.checked.wallOffset).Abs()
	j.checked = now
	if max(paused, jumped) > ttl/3 {
		j.isDisturbed, j.disturbedAt = true, now.time
		j.begin(now.time)
	}
}

func (j *jeopardy) begin(since time.Duration) {
	j.since = max(j.since, since)
	if j.over == nil {
		j.over = make(chan struct{})
	}
}

func (j *jeopardy) renewed(sentAt time.Duration) {
	if sentAt >= j.disturbedAt {
		j.isDisturbed = false
	}
	if j.over != nil && sentAt >= j.since {
		close(j.over)
		j.over = nil
	}
}
