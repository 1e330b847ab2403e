package fencepost

import (
	"context"
	"errors"
	"slices"
	"time"
)

// This file keeps a crash loop from filling a group with dead workers. Newcomers share a lease, and release it whenever
// a worker asks for it. A dead newcomer cannot, so its next start waits.

const (
	rollCallWait = time.Second
	// responseGap separates two responses. A dead waiter stays in the queue for a while, and would cause a spin.
	responseGap = 100 * time.Millisecond
)

func (w *worker) newcomersName() string { return w.name + "/newcomers" }

// callRoll waits until all newcomers have proved to be alive, for at most one period. An error ends the wait, because
// the roll call must never keep a worker out.
func (w *worker) callRoll(ctx context.Context, workers []*LeaseInfo) {
	// A deploy must not drain the group while its replacements wait.
	tooFew := max(1, len(workers)-2)
	options := w.terms(1)
	options.Wait = rollCallWait
	for left := w.period(); left > 0 && len(workers) > tooFew; left -= rollCallWait {
		lease, err := w.client.Acquire(ctx, w.newcomersName(), options)
		if !errors.Is(err, ErrNotGranted) {
			discard(lease)
			return
		}
		workers, _, _ = w.list(ctx, w.membersPrefix())
	}
}

// attend responds to roll calls for one period. The group also works without that lease, which an old cluster or a
// quota may deny.
func (w *worker) attend(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, w.period())
	defer cancel()
	options := w.terms(0)
	options.Shared, options.Wait, options.OnRetry = true, Forever, nil
	for called := true; called; {
		lease, err := w.client.Acquire(ctx, w.newcomersName(), options)
		called = err == nil && w.untilCalled(ctx)
		discard(lease)
	}
}

func (w *worker) untilCalled(ctx context.Context) bool {
	sleep(ctx, responseGap)
	isCall := func(change Change) bool { return change.Kind == QueueChanged && change.Domain == w.newcomersName() }
	isFirst := true
	for seen, err := range w.client.Observe(ctx, w.newcomersName(), 0) {
		if err != nil || slices.ContainsFunc(seen.Changes, isCall) || isFirst && w.queued(ctx, w.newcomersName()) > 0 {
			return err == nil
		}
		isFirst = false
	}
	return false
}

// queued returns the length of a queue, or 0 if the call fails.
func (w *worker) queued(ctx context.Context, domain string) int {
	info, err := w.client.Get(ctx, domain)
	if err != nil {
		return 0
	}
	return info.QueueLength
}

// discard releases a lease that may be nil. The lease protects no work, so its loss does not matter.
func discard(lease *Lease) {
	if lease != nil {
		_ = lease.Release(context.Background())
	}
}
