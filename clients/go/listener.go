package fencepost

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"
)

// EventType says what an [Event] reports. Later releases may add types.
type EventType string

const (
	// EventAcquired ends a wait with a grant. Exactly one of EventReleased and EventLost follows.
	EventAcquired EventType = "acquired"
	// EventNotAcquired ends a wait without a grant. The reason is "cancelled", "error" or that of a [NotGrantedError].
	EventNotAcquired EventType = "not_acquired"
	// EventReleased means that the holder or [Client.Close] has ended the lease.
	EventReleased EventType = "released"
	// EventLost has the reason of a [LostError].
	EventLost EventType = "lost"
	// EventLostBeforeRelease follows EventReleased if the release reveals that an operator or the crash grace had
	// ended the lease.
	EventLostBeforeRelease EventType = "lost_before_release"
	// EventRejected means that a fence has rejected the lease. It may come after the end of the lease.
	EventRejected EventType = "rejected"
)

// Event is the end of a wait, the end of a lease, or a rejection at a fence.
type Event struct {
	// Type says what has happened.
	Type EventType
	// Domain is the domain of the lease, or else the requested one.
	Domain string
	// Lease is nil for [EventNotAcquired].
	Lease *Lease
	// Reason is empty for [EventAcquired] and [EventReleased].
	Reason string
	// Duration is the length of the wait or the hold that the event ends, or else 0.
	Duration time.Duration
	// Err is the error of the acquire, for the reason "error", or that of the work before [EventReleased] or [EventLost].
	// It is nil otherwise, and for work that returned the error of its ended context.
	Err error
}

// Listener gets the events of all leases of a client. It must be safe for concurrent use.
type Listener interface {
	// OnEvent runs on the caller's goroutine for a wait or a rejection, and otherwise on its own. It never delays a
	// renewal, and its panic is logged. The context has the values of the caller's context.
	OnEvent(ctx context.Context, event Event)
}

// ListenerFunc makes a function a [Listener].
type ListenerFunc func(ctx context.Context, event Event)

// OnEvent calls f.
func (f ListenerFunc) OnEvent(ctx context.Context, event Event) { f(ctx, event) }

// WorkListener is a [Listener] that adds values to the context of the work of WithLease, WithLeases, Elect, Group and
// Schedule.
type WorkListener interface {
	Listener
	// WorkContext returns a context that is derived from ctx.
	WorkContext(ctx context.Context, lease *Lease) context.Context
}

// ReportRejection tells the client's [Listener] that a fence has rejected the lease. The guards of this module call it,
// and your own guard may too. The reason becomes a label of metrics, so it must be a fixed word such as "stale".
func (l *Lease) ReportRejection(ctx context.Context, reason string) {
	// A program's test may have built the lease itself.
	if l != nil && l.client != nil && l.client.transport.listener != nil {
		l.emit(ctx, EventRejected, reason, 0)
	}
}

// report must run before the call is finished, because it adds to the work that Close waits for.
func (a *acquisition) report(ctx context.Context, lease *Lease, err error) {
	ended := time.Now()
	waited := ended.Sub(a.started)
	if err != nil {
		event := Event{Type: EventNotAcquired, Domain: a.domain, Reason: failureReason(ctx, err), Duration: waited}
		if event.Reason == "error" {
			event.Err = err
		}
		a.emit(ctx, event)
		return
	}
	lease.emit(ctx, EventAcquired, "", waited)
	a.pending.Add(1)
	context.AfterFunc(lease.ctx, func() {
		defer lease.client.pending.Done()
		lease.reportEnd(ctx, time.Since(ended))
	})
}

func failureReason(ctx context.Context, err error) string {
	if rejection, ok := err.(*NotGrantedError); ok {
		return rejection.Reason
	}
	if ctx.Err() != nil || errors.Is(err, ErrClosed) {
		return "cancelled"
	}
	return "error"
}

func (l *Lease) reportEnd(ctx context.Context, held time.Duration) {
	if lost, ok := l.Err().(*LostError); ok {
		l.emit(ctx, EventLost, lost.Reason, held)
		return
	}
	l.emit(ctx, EventReleased, "", held)
	<-l.settled
	if lost, ok := l.releaseErr.(*LostError); ok {
		l.emit(ctx, EventLostBeforeRelease, lost.Reason, 0)
	}
}

func (l *Lease) emit(ctx context.Context, kind EventType, reason string, duration time.Duration) {
	event := Event{Type: kind, Domain: l.ref.Domain, Lease: l, Reason: reason, Duration: duration}
	if kind == EventReleased || kind == EventLost {
		event.Err = l.workErr
	}
	l.client.emit(ctx, event)
}

func (c *Client) emit(ctx context.Context, event Event) {
	defer logListenerPanic()
	c.transport.listener.OnEvent(context.WithoutCancel(ctx), event)
}

// workContext returns the context for the program's work under the lease.
func (l *Lease) workContext(ctx context.Context) (result context.Context) {
	result = ctx
	if listener, ok := l.client.transport.listener.(WorkListener); ok {
		defer logListenerPanic()
		result = cmp.Or(listener.WorkContext(ctx, l), ctx)
	}
	return result
}

// panicError stands for a panic of the work. Only recover would reveal the value, and it would change the crash report.
type panicError struct{}

func (panicError) Error() string { return "fencepost: the work panicked or ended its goroutine" }

// runWork calls work, and keeps its failure for the release and the listener. It forgets the failure of an earlier run.
func (l *Lease) runWork(ctx context.Context, work func(context.Context) error) (err error) {
	l.setWorkErr(nil)
	defer func() {
		if isFailure(ctx, err) {
			l.setWorkErr(err)
		}
	}()
	// The deferred call sees this value only if work does not return.
	err = panicError{}
	return work(ctx)
}

func (l *Lease) setWorkErr(err error) {
	l.workFailed.Store(err != nil)
	if l.client.transport.listener != nil {
		l.update(func() { l.workErr = err })
	}
}

func logListenerPanic() {
	if value := recover(); value != nil {
		slog.Warn("fencepost: the listener failed", "panic", value)
	}
}
