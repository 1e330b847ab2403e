package fencepost

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// beginWork records that work runs until the holder releases the lease, so that Close waits for it.
func (l *Lease) beginWork() {
	l.update(func() {
		if l.work == nil {
			l.work, l.endWork = context.WithCancel(context.Background())
		}
	})
}

// isFailure reports whether work has failed, rather than succeeded or obeyed the end of its context.
func isFailure(ctx context.Context, err error) bool {
	return err != nil && !errors.Is(err, ctx.Err()) && !errors.Is(err, context.Cause(ctx))
}

// awaitWork waits for the work under leases that have ended, and so lets their releases start. The wait has a limit,
// because the work itself may have called Close.
func awaitWork(leases []*Lease) {
	deadline := time.Now().Add(times.CloseWork)
	for _, lease := range leases {
		if lease.work == nil || lease.Err() != ErrClosed {
			continue
		}
		if sleep(lease.work, time.Until(deadline)); lease.work.Err() == nil {
			lease.endWork()
			slog.Warn("fencepost: the work still runs after the close of the client, and its lease is released: make the "+
				"work return when its context ends, or close the client after the work",
				"domain", lease.ref.Domain, "waited", times.CloseWork)
		}
	}
}

// watchLeader warns if a leader outlasts the loss of its lease. The caller calls returned after the leader.
func watchLeader(lease *Lease) (returned func()) {
	leading, cancel := context.WithCancel(context.Background())
	context.AfterFunc(lease.ctx, func() {
		if !errors.Is(lease.Err(), ErrLost) {
			return
		}
		if sleep(leading, times.LeaderStop); leading.Err() == nil {
			slog.Warn("fencepost: the leader still runs after the loss of its lease, and blocks the next campaign: "+
				"make it return when its context ends", "domain", lease.ref.Domain, "waited", times.LeaderStop)
		}
	})
	return cancel
}
