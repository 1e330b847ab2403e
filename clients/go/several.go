package fencepost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// AcquireAll acquires all domains or none, and returns their leases in the given order. A repeated domain has one lease.
// The options apply to each lease, but [Options.Wait] covers all of them together. Slots and MinHold are not allowed.
// [Options.ProgressTimeout] counts from the last grant, and each lease needs its own [Lease.Progress].
//
// Every client takes the domains in byte order, so no two such calls can wait for each other. The earlier domains are
// held while the call waits for a later one. The error is one of [Client.Acquire], or the [LostError] of such a lease.
func (c *Client) AcquireAll(ctx context.Context, domains []string, options Options) (leases []*Lease, err error) {
	sorted := slices.Compact(slices.Sorted(slices.Values(domains)))
	if err := invalid("AcquireAll", severalProblems(sorted, options)...); err != nil {
		return nil, err
	}
	var held []*Lease
	// The release is deferred so that it also follows a panic in OnRetry.
	defer func() {
		if leases == nil {
			// A loss cancels the pending acquire, and is the real cause.
			err = cmp.Or(releaseAll(held), err)
		}
	}()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	progressTimeout := options.ProgressTimeout
	options.ProgressTimeout = 0
	wait, started := options.Wait, time.Now()
	for _, domain := range sorted {
		options.Wait = min(wait, max(wait-time.Since(started), time.Millisecond))
		lease, err := c.Acquire(ctx, domain, options)
		if err != nil {
			return nil, err
		}
		held = append(held, lease)
		stop := context.AfterFunc(lease.ctx, cancel)
		defer stop()
	}
	for _, domain := range domains {
		at, _ := slices.BinarySearch(sorted, domain)
		if err := held[at].Err(); err != nil {
			return nil, err
		}
		leases = append(leases, held[at])
	}
	for _, lease := range held {
		lease.requireProgress(progressTimeout)
	}
	return leases, nil
}

func severalProblems(domains []string, options Options) (problems []string) {
	// After a failure, a minimum hold would keep the earlier domains closed although no work ran.
	if options.Slots > 1 || options.MinHold != 0 {
		problems = append(problems, "Slots and MinHold need a single domain, so use WithLease around this call")
	}
	for _, domain := range domains {
		problems = append(problems, options.problems(domain)...)
	}
	slices.Sort(problems)
	return slices.Compact(problems)
}

// WithLease acquires a lease as [Client.Acquire] does, calls work, and releases the lease, even if work panics. The
// context of work ends with ctx or with the lease, and reads the clock like [Lease.Context]. The renewals continue
// until work has returned.
//
// WithLease returns the error of the acquire or of work. If the lease was lost before work returned, the error also
// matches [ErrLost], even if work returned nil. Its writes may then be committed, so that error does not allow a retry.
// A failed release is not an error, because the lease then expires.
func (c *Client) WithLease(
	ctx context.Context, domain string, options Options, work func(ctx context.Context, lease *Lease) error,
) error {
	lease, err := c.Acquire(ctx, domain, options)
	if err != nil {
		return err
	}
	ctx = lease.workContext(ctx)
	interruption, err := runAndRelease(ctx, []*Lease{lease}, func(ctx context.Context) error { return work(ctx, lease) })
	return interrupted(interruption, err)
}

// WithLeases works like [Client.WithLease] for the leases of [Client.AcquireAll]. The context of work ends with the first
// lease that ends.
func (c *Client) WithLeases(
	ctx context.Context, domains []string, options Options, work func(ctx context.Context, leases []*Lease) error,
) error {
	leases, err := c.AcquireAll(ctx, domains, options)
	if err != nil {
		return err
	}
	if len(leases) > 0 {
		ctx = leases[0].workContext(ctx)
	}
	return interrupted(runAndRelease(ctx, leases, func(ctx context.Context) error { return work(ctx, slices.Clone(leases)) }))
}

// runAndRelease calls work and releases the leases. The interruption is that of [releaseAll].
func runAndRelease(ctx context.Context, leases []*Lease, work func(context.Context) error) (interruption, err error) {
	for _, lease := range leases {
		lease.beginWork()
	}
	bound, unbind := bind(ctx, leases...)
	defer unbind()
	defer func() { interruption = releaseAll(leases) }()
	if len(leases) == 0 {
		return nil, work(bound)
	}
	// The listener hears of an error once, but each domain has its own history.
	defer func() {
		for _, other := range leases[1:] {
			other.workFailed.CompareAndSwap(false, leases[0].workFailed.Load())
		}
	}()
	return nil, leases[0].runWork(bound, work)
}

// releaseAll releases the leases together. It returns the [LostError] or [ErrClosed] that had ended one of them.
func releaseAll(leases []*Lease) (interruption error) {
	for _, lease := range leases {
		if cause := lease.end(ErrReleased); cause != ErrReleased {
			interruption = cause
		}
	}
	// The program may exit as soon as this call returns, so it waits even if the caller's context has ended.
	started := time.Now()
	for _, lease := range leases {
		timeout := lease.client.transport.callTimeout - time.Since(started)
		if lost, ok := lease.release(context.Background(), timeout).(*LostError); ok {
			interruption = lost
		}
	}
	return interruption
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
