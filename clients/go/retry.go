package fencepost

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// timing holds the time limits of one call.
type timing struct {
	// total limits the call with all its attempts.
	total time.Duration
	// attempt is the initial timeout of an attempt. It doubles after each round in which the attempts were slow.
	attempt time.Duration
	// longPoll replaces the timeout of the first attempt, unless it is 0.
	longPoll time.Duration
	// slack comes from a "queued" response. It lengthens each attempt, and spreads the first retry.
	slack time.Duration
	// tellsDeadline ends each attempt at the deadline of the context, so that a leader delays no denial beyond it.
	tellsDeadline bool
}

// call sends a request until it succeeds, a retry cannot help, or the time is up. Every attempt sends the same
// request, so it must be safe to repeat. The error is an [Error], unless ctx has ended.
func call[R response](ctx context.Context, t *transport, r rpc, limits timing) (reply[R], error) {
	r.deadline = time.Now().Add(limits.total)
	failures := failedAttempts{latest: map[*endpoint]*Error{}}
	for count := 1; ctx.Err() == nil; count++ {
		timeout, started := max(limits.attempt, t.minTimeout), time.Now()
		if count == 1 {
			timeout = cmp.Or(limits.longPoll, timeout)
		}
		r.timeout = timeout + limits.slack
		if deadline, ok := ctx.Deadline(); ok && limits.tellsDeadline {
			r.timeout = min(r.timeout, max(time.Until(deadline), times.MinAttempt))
		}
		result, to, failure := attempt[R](ctx, t, &r)
		if failure == nil {
			result.earlierUnknown = failures.unknown
			return result, nil
		}
		if ctx.Err() != nil {
			break
		}
		failures.add(to, failure)
		if (!failure.Retryable && !isWrongEndpoint(failure)) || (r.yieldsToQuota && failure.Code == "QUOTA_EXCEEDED") {
			return result, failures.withOutcome(failure)
		}
		// Longer timeouts keep the retries from adding load to a cluster that is already slow.
		if timeout == limits.attempt && time.Since(started) >= timeout/2 {
			limits.attempt = min(2*timeout, times.MaxAttempt)
		}
		// A node's retry delay applies to that node, so it is capped until each endpoint could have been tried.
		delay := min(failure.retryDelay, times.RoundPause)
		if count >= len(t.endpoints.all) {
			delay = max(failure.retryDelay, times.RoundPause)
		}
		// All waiters of a node fail together. They leave the first half of the slack to the holders.
		// The delay ends within the poll's own timeout, so the position is kept.
		var spread time.Duration
		// In a rolling restart, the next node may stop during the retry.
		wasDropped := failure.Code == CodeUnreachable || failure.Code == "SHUTTING_DOWN"
		if count == 1 || (wasDropped && time.Since(started) >= times.FirstAttempt) {
			pollLeft := r.timeout - time.Since(started)
			wanted := limits.slack - jitter(limits.slack/2)
			spread = max(min(wanted, pollLeft, time.Until(r.deadline)/2), 0)
		}
		if failures.wrongEndpoints() == len(t.endpoints.all) || time.Until(r.deadline) < delay+times.MinAttempt {
			return result, t.withNextStep(failures.summary())
		}
		sleep(ctx, spread+delay*3/4+jitter(delay/2))
	}
	return reply[R]{}, contextError(ctx)
}

// withNextStep adds advice if a client without any configured endpoint has never found a cluster.
func (t *transport) withNextStep(failure *Error) *Error {
	if t.usesDefaults && t.endpoints.seenRevision() == 0 && strings.Contains(failure.Message, "refused") {
		failure.Message += `: start a cluster with "fencepost dev", or set ` + endpointsVariable
	}
	return failure
}

// isWrongEndpoint reports whether the error rules out one endpoint, but not the others.
func isWrongEndpoint(failure *Error) bool {
	return failure.Code == CodeUnexpectedAnswer || failure.Code == CodeOldCluster
}

// failedAttempts collects the failures of one call.
type failedAttempts struct {
	latest map[*endpoint]*Error
	// fromNode is the last error that a node itself reported.
	fromNode *Error
	unknown  bool
}

func (f *failedAttempts) add(at *endpoint, failure *Error) {
	f.latest[at] = failure
	f.unknown = f.unknown || failure.OutcomeUnknown
	if failure.Code != CodeUnreachable && !isWrongEndpoint(failure) {
		f.fromNode = failure
	}
}

func (f *failedAttempts) wrongEndpoints() (count int) {
	for _, failure := range f.latest {
		if isWrongEndpoint(failure) {
			count++
		}
	}
	return count
}

// summary returns a node's own error if there was one, because it says more than a timeout. Otherwise it lists the
// failures of all endpoints, and is retryable if one of them is.
func (f *failedAttempts) summary() *Error {
	if f.fromNode != nil {
		return f.withOutcome(f.fromNode)
	}
	var chosen *Error
	var messages []string
	for _, failure := range f.latest {
		messages = append(messages, failure.Message)
		if chosen == nil || failure.Retryable {
			chosen = failure
		}
	}
	slices.Sort(messages)
	chosen.Message = strings.Join(slices.Compact(messages), "; ")
	return f.withOutcome(chosen)
}

func (f *failedAttempts) withOutcome(failure *Error) *Error {
	failure.OutcomeUnknown = f.unknown
	return failure
}

// jitter returns a random time from 0 to most.
func jitter(most time.Duration) time.Duration { return rand.N(most + 1) }

// sleep returns early if ctx ends.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
