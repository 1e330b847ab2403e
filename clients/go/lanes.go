package fencepost

import (
	"context"
	"sync/atomic"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// A lane is a class of calls. Calls of different lanes never wait for each other: they have their own limits, and never
// use a stream at the same time.
type lane int

const (
	// renewals keep the leases, so nothing else may delay them.
	renewals lane = iota
	// changes are releases, withdrawals, and acquires that do not wait.
	changes
	// joins are acquires that may wait, until they are known to be queued.
	joins
	// polls keep the queue positions, so a burst of joins must not delay them.
	polls
	reads
	// probes are the reads that only learn a node's header.
	probes
	laneCount
)

func (l lane) isPipelined() bool { return l != reads && l != probes }

// maxUnary limits the concurrent calls of these lanes at one endpoint. A burst of reads must leave streams of the
// connection for the renewals, and proxies commonly allow 100. A burst of first acquires needs only one header.
var maxUnary = map[lane]int{reads: 64, probes: 2}

const (
	// maxSharingWatches limits the watches on an endpoint's link, for the same reason. Each further one has its own link.
	maxSharingWatches = 16
	// maxWrites limits the changes in flight, and likewise the joins. A renewal waits at the nodes for the writes before
	// it, so the rest of a burst waits in the client. That wait counts towards no attempt's timeout and no safe deadline.
	maxWrites = 256
	// joinTime is the longest time for which a join counts as a write. A node does not report when it queues a request.
	joinTime = 250 * time.Millisecond
)

// limiter admits a number of concurrent attempts, and the others in the order of their arrival.
type limiter struct {
	admitted chan struct{}
	waiting  atomic.Int64
}

func newLimiter(limit int) *limiter { return &limiter{admitted: make(chan struct{}, limit)} }

// enter waits for a turn. The caller must call leave unless there is a failure.
func (l *limiter) enter(ctx context.Context, r *rpc) (waited bool, failure *Error) {
	select {
	case l.admitted <- struct{}{}:
		return false, nil
	default:
	}
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	// An attempt without time to succeed would mark a healthy endpoint as silent.
	left := time.Until(r.deadline)
	timer := time.NewTimer(max(left-times.MinAttempt, left/2))
	defer timer.Stop()
	select {
	case l.admitted <- struct{}{}:
		return true, nil
	case <-timer.C:
	case <-ctx.Done():
	}
	return true, &Error{Code: CodeUnreachable, Message: r.method + " timed out behind earlier calls", Retryable: true}
}

func (l *limiter) leave() { <-l.admitted }

// leaveWithin ends a turn after d, or when the result is called.
func (l *limiter) leaveWithin(d time.Duration) (leave func()) {
	timer := time.AfterFunc(d, l.leave)
	return func() {
		if timer.Stop() {
			l.leave()
		}
	}
}
