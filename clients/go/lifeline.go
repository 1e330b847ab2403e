package fencepost

import (
	"context"
	"log/slog"
	"sync"
	"time"
	"uuid"

	"fencepost.invalid/fencepost/internal/times"
)

// lifeline keeps a stream open while a lease with a crash grace is held or awaited. The stream's close tells the cluster
// that the process has died. docs/internals/client-protocol.md states the rules.
type lifeline struct {
	transport *transport
	renewer   *renewer
	// connected ends after the releases of [Client.Close].
	connected context.Context
	linger    time.Duration
	warning   sync.Once

	mu  sync.Mutex
	run *lifelineRun
	// uses counts all calls of use, and users those that are not done.
	uses, users int
	idle        *time.Timer
}

// lifelineRun is the time during which a lifeline has one id.
type lifelineRun struct {
	*lifeline
	id   string
	stop context.CancelFunc
	// tried ends when the first attempt has an outcome.
	tried     context.Context
	markTried context.CancelFunc
}

// use returns the id of a lifeline that is kept open until the caller calls done.
func (l *lifeline) use(ctx context.Context) string {
	l.mu.Lock()
	l.uses++
	l.users++
	if l.run == nil {
		running, stop := context.WithCancel(l.connected)
		l.run = &lifelineRun{lifeline: l, id: uuid.NewV4().String(), stop: stop}
		l.run.tried, l.run.markTried = context.WithCancel(running)
		go l.run.keepOpen(running)
	} else if l.idle != nil {
		l.idle.Stop()
	}
	run := l.run
	l.mu.Unlock()
	select {
	case <-run.tried.Done():
	case <-time.After(times.LifelineStart):
	case <-ctx.Done():
	}
	return run.id
}

func (l *lifeline) done() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users--; l.users > 0 || l.connected.Err() != nil {
		return
	}
	uses := l.uses
	l.idle = time.AfterFunc(l.linger, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		// Another use may have begun while this function waited for the mutex.
		if l.uses == uses {
			l.run.stop()
			l.run = nil
		}
	})
}

// stopLingering stops the timer, which would keep a closed client in memory.
func (l *lifeline) stopLingering() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.idle != nil {
		l.idle.Stop()
	}
}

func (l *lifeline) warnOfNoConfirmation() {
	l.warning.Do(func() {
		slog.Warn("fencepost: no node has confirmed the lifeline, so a lease with CrashGrace may rely on its TTL: " +
			"check that the nodes are reachable, and that no proxy buffers responses")
	})
}

func (l *lifeline) warnIfLasting(failure *Error) {
	if !failure.Retryable || failure.Code == "QUOTA_EXCEEDED" {
		l.warning.Do(func() {
			slog.Warn("fencepost: the lifeline was rejected, so a lease with CrashGrace relies on its TTL", "error", failure)
		})
	}
}
