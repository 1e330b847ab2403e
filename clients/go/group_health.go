package fencepost

import (
	"context"
	"log/slog"
	"slices"
	"time"
)

const (
	checksPerPeriod = 3
	// minRest and maxRest are the first and the longest rest, in periods.
	minRest, maxRest = 8, 64
)

// workHealth makes a worker whose work keeps failing give way, but only to a worker that does better.
type workHealth struct {
	*worker
	lastRest time.Duration
	// restEnd is the planned end of the last rest. An early return does not allow an early next rest.
	restEnd time.Time
}

func (w *worker) failingPrefix() string { return w.name + "/failing/" }

// watch returns when the worker must give way, or when ctx ends.
func (h *workHealth) watch(ctx context.Context, shards *shards) {
	var mark *Lease
	defer func() { discard(mark) }()
	var aloneSince time.Time
	for h.nextCheck(ctx) {
		failedAt := shards.failedAt()
		isMarked := mark != nil && mark.Err() == nil
		// In an outage for all, a shard with nothing to write must not make its worker look healthy.
		if !shards.isAnyFailing() || (isMarked && !h.hasRoom(ctx)) {
			discard(mark)
			mark = nil
		} else if !isMarked {
			// The next check tries again, and the other calls of the worker report an outage.
			mark, _ = h.acquireOptional(ctx, h.failingPrefix()+h.id)
		}
		switch {
		case failedAt.IsZero() || mark == nil || !h.hasHealthyWorker(ctx):
			aloneSince = time.Time{}
		case aloneSince.IsZero():
			aloneSince = time.Now()
		// Only new failures count. After a common outage, this worker may merely be the last to try again.
		case failedAt.Sub(aloneSince) > h.period() && failedAt.After(h.restEnd):
			return
		}
	}
}

// rest stays out of the group until the rest is over, no healthy worker is left, or ctx ends.
func (h *workHealth) rest(ctx context.Context) {
	if longest := maxRest * h.period(); time.Since(h.restEnd) < h.RebalanceDelay+longest {
		h.lastRest = min(2*h.lastRest, longest)
	} else {
		h.lastRest = minRest * h.period()
	}
	h.restEnd = time.Now().Add(h.RebalanceDelay + h.lastRest)
	slog.Warn("fencepost: the work keeps failing on all shards of this worker, so it gives way to the others",
		"group", h.name, "until", h.restEnd)
	for h.nextCheck(ctx) {
		if time.Now().After(h.restEnd) || !h.hasHealthyWorker(ctx) {
			return
		}
	}
}

// hasRoom tests the quota. A mark that fills the quota would keep a healthy replacement out.
func (h *workHealth) hasRoom(ctx context.Context) bool {
	probe, err := h.acquireOptional(ctx, h.name+"/probe/"+h.id)
	discard(probe)
	return err == nil
}

// hasHealthyWorker is false after an error. In doubt, a worker belongs in its group.
func (h *workHealth) hasHealthyWorker(ctx context.Context) bool {
	marks, err := h.client.List(ctx, h.failingPrefix())
	if err != nil {
		return false
	}
	failing := map[string]bool{}
	for _, mark := range marks.Domains {
		if mark.Lease != nil {
			failing[mark.Lease.Metadata["member"]] = true
		}
	}
	workers, _, _ := h.list(ctx, h.membersPrefix())
	return slices.ContainsFunc(workers, func(lease *LeaseInfo) bool { return !failing[lease.Metadata["member"]] })
}

func (h *workHealth) nextCheck(ctx context.Context) bool {
	sleep(ctx, h.period()/checksPerPeriod)
	return ctx.Err() == nil
}
