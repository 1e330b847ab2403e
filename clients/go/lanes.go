package fencepost

import (
	"context"
	"sync/atomic"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// A lane is a class of calls. Calls of different lanes never wait for each other: they have their own limits, and never
// use a connection at the same time.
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

func (l lane) mayWait() bool { return l == joins || l == polls }

// maxUnary limits the concurrent unary calls at one endpoint, because each needs its own connection.
// Config.MaxLongPolls replaces the limit of the polls. By default, the polls and the joins together stay below the 576
// connections of a node with 1 024 open files.
var maxUnary = [laneCount]int{renewals: 16, changes: 64, joins: 64, polls: 500, reads: 64, probes: 2}

const (
	// maxWrites limits the changes in flight, and likewise the joins. A renewal waits at the nodes for the writes before
	// it, so the rest of a burst waits in the client. That wait counts towards no attempt's timeout and no safe deadline.
	maxWrites = 256
	// joinTime is the longest time for which a join counts as a write. A node does not report when it queues a request.
	joinTime = 250 * time.Millisecond
	// minPoll is the shortest timeout of such a poll. It leaves the node time to commit the request.
	minPoll = 400 * time.Millisecond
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

// pollTime returns the share of a round for a long poll that has entered.
func (l *limiter) pollTime() time.Duration {
	demand := int64(len(l.admitted)) + l.waiting.Load()
	return max(times.PollRound*time.Duration(cap(l.admitted))/time.Duration(demand), minPoll)
}
