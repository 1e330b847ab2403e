package fencepost

import (
	"context"
	"slices"
	"time"
	"uuid"

	"fencepost.invalid/fencepost/internal/times"
)

// This file keeps a crash loop from filling a group with dead workers. A newcomer holds a presence mark, and replaces it
// whenever a worker calls the roll. A dead newcomer cannot, so its next start waits.

// Under a full quota no worker can call, so only a replacement of its own tells a newcomer to make room.
const marksPerPeriod = 3

func (w *worker) callingPrefix() string { return w.name + "/calling/" }
func (w *worker) presentPrefix() string { return w.name + "/present/" }

// callRoll waits until all newcomers have proved to be alive, for at most one period. An error ends the wait, because
// the roll call must never keep a worker out.
func (w *worker) callRoll(ctx context.Context, workers []*LeaseInfo) {
	// A deploy must not drain the group while its replacements wait.
	tooFew := max(1, len(workers)-2)
	if len(workers) <= tooFew {
		return
	}
	call, err := w.acquireOptional(ctx, w.callingPrefix()+w.id)
	if err != nil {
		return
	}
	discard(call)
	for waited := time.Duration(0); waited < w.period() && w.hasMarkBefore(ctx, call.Token); {
		if workers, _, _ = w.list(ctx, w.membersPrefix()); len(workers) <= tooFew {
			return
		}
		poll := min(waited+times.MinRollCallPoll, times.MaxRollCallPoll, w.period()-waited)
		sleep(ctx, poll)
		waited += poll
	}
}

func (w *worker) hasMarkBefore(ctx context.Context, revision int64) bool {
	listing, _ := w.client.List(ctx, w.presentPrefix())
	for _, domain := range listing.Domains {
		if mark := domain.Lease; mark != nil && mark.Token < revision && mark.Metadata["member"] != "" {
			return true
		}
	}
	return false
}

// attend responds to roll calls for one period. The group also works without a mark, which a quota may deny.
func (w *worker) attend(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, w.period())
	defer cancel()
	var mark *Lease
	for due := true; due; {
		// The marks overlap, so a crash at any moment leaves one behind.
		next, err := w.acquireOptional(ctx, w.presentPrefix()+uuid.NewV4().String())
		discard(mark)
		mark = next
		due = err == nil && w.untilDue(ctx, mark.Token)
	}
	discard(mark)
}

// untilDue waits for a roll call after the revision of a mark, or until that mark is old.
func (w *worker) untilDue(ctx context.Context, revision int64) bool {
	sleep(ctx, times.RollCallGap)
	fresh, cancel := context.WithTimeout(ctx, w.period()/marksPerPeriod)
	defer cancel()
	isCall := func(change Change) bool { return change.Kind == Granted }
	for seen, err := range w.client.Observe(fresh, w.callingPrefix(), revision+1) {
		if err != nil || slices.ContainsFunc(seen.Changes, isCall) {
			return err == nil
		}
	}
	return ctx.Err() == nil
}

// discard releases a lease that may be nil. The lease protects no work, so its loss does not matter.
func discard(lease *Lease) {
	if lease != nil {
		_ = lease.Release(context.Background())
	}
}
