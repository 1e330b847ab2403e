package fencepost

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// campaignPause is the longest pause after a failed campaign.
const campaignPause = time.Second

// WithLease acquires a lease as [Client.Acquire] does, calls work, and releases the lease, even if work panics. The
// context of work ends with ctx or with the lease, and reads the clock like [Lease.Context]. The renewals continue
// until work has returned.
//
// WithLease returns the error of the acquire or of work. If the lease was lost before work returned, the error also
// matches [ErrLost], even if work returned nil. A failed release is not an error, because the lease then expires.
func (c *Client) WithLease(
	ctx context.Context, domain string, options Options, work func(ctx context.Context, lease *Lease) error,
) error {
	lease, err := c.Acquire(ctx, domain, options)
	if err != nil {
		return err
	}
	interruption, err := lease.run(ctx, work)
	return interrupted(interruption, err)
}

// Elect waits without a time limit for the lease on domain, and then calls lead as [Client.WithLease] calls its work.
// If the lease is lost, Elect campaigns again once lead has returned. A previous leader in another process may still be
// running, and only a guard stops its writes.
//
// Elect returns the result of lead if the lease was not lost. It also returns when ctx ends, when the client is closed,
// or after an error that no retry can overcome. It ignores [Options.Wait]. [Options.OnRetry] gets each loss, together
// with the error that lead then returned.
func (c *Client) Elect(
	ctx context.Context, domain string, options Options, lead func(ctx context.Context, lease *Lease) error,
) error {
	options.Wait = Forever
	for {
		lease, err := c.Acquire(ctx, domain, options)
		if err == nil {
			interruption, err := lease.run(ctx, lead)
			if !errors.Is(interruption, ErrLost) {
				return interrupted(interruption, err)
			}
			options.retrying(interrupted(interruption, err))
			continue
		}
		rejection, rejected := err.(*NotGrantedError)
		if !callError(err).Retryable && (!rejected || rejection.Reason == "slots_differ") {
			return err
		}
		options.retrying(err)
		waiting, cancel := c.untilClosed(ctx)
		pause(waiting, campaignPause)
		cancel()
	}
}

// run calls work and releases the lease. The interruption is the [LostError] or [ErrClosed] that ended the lease before
// work returned.
func (l *Lease) run(ctx context.Context, work func(context.Context, *Lease) error) (interruption, err error) {
	bound, unbind := l.bind(ctx)
	defer unbind()
	defer func() {
		if interruption = l.end(ErrReleased); interruption == ErrReleased {
			interruption = nil
		}
		// The program may exit as soon as this call returns, so it waits for the release even if ctx has ended.
		if lost, ok := l.Release(context.WithoutCancel(ctx)).(*LostError); ok {
			interruption = lost
		}
	}()
	return nil, work(bound, l)
}

func interrupted(interruption, err error) error {
	switch {
	case interruption == nil || errors.Is(err, interruption):
		return err
	case err == nil:
		return interruption
	}
	return fmt.Errorf("%w; the work returned: %w", interruption, err)
}
