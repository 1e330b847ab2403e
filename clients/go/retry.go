package fencepost

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// call sends a request until it succeeds, a retry cannot help, or the time is up. Every attempt sends the same
// request, so it must be safe to repeat. The error is an [Error], unless ctx has ended.
func call[R response](ctx context.Context, t *transport, r rpc, limits callLimits) (reply[R], error) {
	r.deadline = time.Now().Add(limits.timeout)
	limits.attempt = max(limits.attempt, t.minTimeout)
	set := t.endpoints
	state := set.policy.startCall(set.now(), limits)
	failures := failedAttempts{latest: map[*endpoint]*Error{}}
	for ctx.Err() == nil {
		var hasTime bool
		if r.timeout, hasTime = set.policy.nextAttempt(set.now(), &state); !hasTime {
			return reply[R]{}, t.withNextStep(failures.summary())
		}
		if deadline, ok := ctx.Deadline(); ok && r.tellsDeadline {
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
		var delay time.Duration
		set.tell(func(p *connectionPolicy, now time.Duration) {
			delay, hasTime = p.retry(now, &state, reasonFor(failure), failure.retryDelay)
		})
		if !hasTime || failures.wrongEndpoints() == len(set.all) {
			return result, t.withNextStep(failures.summary())
		}
		sleep(ctx, delay)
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
