package fencepost

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

var (
	// ErrNotGranted matches every [NotGrantedError] in [errors.Is].
	ErrNotGranted = errors.New("fencepost: the lease was not granted")
	// ErrLost matches every [LostError] in [errors.Is].
	ErrLost = errors.New("fencepost: the lease was lost")
	// ErrReleased is the cause of a lease's context after [Lease.Release].
	ErrReleased = errors.New("fencepost: the lease was released")
	// ErrClosed is the error of calls, and the cause of the leases' contexts, after [Client.Close].
	ErrClosed = errors.New("fencepost: the client was closed")
)

// The codes of the errors that the client itself raises. The cluster's codes are listed in docs/errors.md.
const (
	// CodeInvalidOptions means that an option or argument is invalid. The message lists every problem.
	CodeInvalidOptions = "INVALID_OPTIONS"
	// CodeUnreachable means that no node responded in time.
	CodeUnreachable = "UNREACHABLE"
	// CodeUnexpectedAnswer means that the endpoint is not the gRPC port of a node, that the TLS settings do not fit
	// it, that it belongs to another cluster, or that this client does not understand its response.
	CodeUnexpectedAnswer = "UNEXPECTED_ANSWER"
	// CodeOldCluster means that the nodes belong to an older incarnation than this client has seen.
	CodeOldCluster = "OLD_CLUSTER"
	// CodeCompacted means that no node retains the changes that [Client.Observe] needs. List the domains again.
	CodeCompacted = "COMPACTED"
)

const (
	codeRequestTooOld    = "REQUEST_TOO_OLD"
	codePermissionDenied = "PERMISSION_DENIED"
	codeUnauthenticated  = "UNAUTHENTICATED"
	codeNodeBehind       = "NODE_BEHIND"
	codeTimedOut         = "TIMED_OUT"
)

// Error reports a failed call. The client has already retried the call as far as that could help.
type Error struct {
	// Code is a stable name: a reason of the cluster, such as "NO_LEADER", or one of this package's constants.
	Code string
	// Message describes the failure for people.
	Message string
	// Retryable reports whether the same call may succeed later.
	Retryable bool
	// OutcomeUnknown reports whether the call may have taken effect. The client withdraws such an acquire.
	OutcomeUnknown bool

	cause      error
	retryDelay time.Duration
	// revision is the seen revision for a new request id, after REQUEST_TOO_OLD.
	revision int64
	// isUnknownMethod is true if a proxy does not forward the method.
	isUnknownMethod bool
}

func (e *Error) Error() string { return fmt.Sprintf("fencepost: %s (%s)", e.Message, e.Code) }

// Unwrap returns the error of the network or of TLS, if there was one.
func (e *Error) Unwrap() error { return e.cause }

// NotGrantedError reports that a domain was not available within [Options.Wait], or that waiting cannot help.
type NotGrantedError struct {
	// Domain is the requested domain.
	Domain string
	// Reason is "held", "wait_over", "queue_full", "cool_down", "slots_differ" or "recovering". A newer server may
	// give other reasons.
	Reason string
	// Current is the lease that holds the domain, or nil.
	Current *LeaseInfo
	// CoolDownLeft is the rest of the domain's cool-down, or 0.
	CoolDownLeft time.Duration
	// LifelineNote describes the lifeline of a holder with [Options.CrashGrace], such as why a holder that may be dead
	// still has its lease. It is empty for any other holder.
	LifelineNote string
}

func (e *NotGrantedError) Error() string {
	text := fmt.Sprintf("fencepost: %s was not granted (%s)", e.Domain, e.Reason)
	switch {
	case e.Reason == "slots_differ":
		return text + ": the name is in use with another number of slots, so correct Options.Slots"
	case e.Current != nil && e.Current.Shared:
		return fmt.Sprintf("%s: %q holds it with token %d; up to 1000 readers share it, and none overtakes a waiting writer",
			text, e.Current.Holder, e.Current.Token)
	case e.Current != nil && e.LifelineNote != "":
		return fmt.Sprintf("%s: %q holds it with token %d. %s", text, e.Current.Holder, e.Current.Token, e.LifelineNote)
	case e.Current != nil:
		return fmt.Sprintf("%s: %q holds it with token %d", text, e.Current.Holder, e.Current.Token)
	case e.CoolDownLeft > 0:
		return fmt.Sprintf("%s: its cool-down ends in %v", text, e.CoolDownLeft)
	}
	return text
}

// Is reports whether target is [ErrNotGranted].
func (e *NotGrantedError) Is(target error) bool { return target == ErrNotGranted }

// LostError reports that a lease was lost. Stop its work. New work needs a new lease. What the work has committed
// stays committed, so check that before you repeat it.
type LostError struct {
	// Domain is the domain of the lease.
	Domain string
	// Token is the token of the lease.
	Token int64
	// Reason is "deadline" if the safe deadline passed, and "no_progress" if [Options.ProgressTimeout] did. Only
	// [Lease.Check] gives "jeopardy". Otherwise it is the cluster's reason, such as "expired" or "force_released".
	Reason string
	// By is the principal that force-released the lease. For "expired", it is "lifeline" if [Options.CrashGrace] passed.
	By string
	// Note is that operator's note, or the cluster's explanation.
	Note string
	// RenewalErr is the error of the last renewal before the safe deadline passed, or nil if none failed.
	RenewalErr error
}

func (e *LostError) Error() string {
	if e.Reason == reasonJeopardy {
		return fmt.Sprintf("fencepost: the lease on %s with token %d may be lost after a pause or a clock jump (jeopardy): "+
			"stop its work, or call AwaitHeld", e.Domain, e.Token)
	}
	text := fmt.Sprintf("fencepost: the lease on %s with token %d was lost (%s)", e.Domain, e.Token, e.Reason)
	if e.Reason == reasonNoProgress {
		text += ": its work did not call Progress() within ProgressTimeout"
	}
	if e.By != "" {
		text += fmt.Sprintf(", ended by %q", e.By)
	}
	if e.Note != "" {
		text += fmt.Sprintf(": %q", e.Note)
	}
	if e.RenewalErr != nil {
		text += "; the last renewal failed: " + e.RenewalErr.Error()
	}
	return text
}

// Is reports whether target is [ErrLost].
func (e *LostError) Is(target error) bool { return target == ErrLost }

// ShardError tells [GroupOptions.OnError] that a shard's work failed or did not stop in time, or that its lease was lost.
type ShardError struct {
	// Shard is the number of the shard.
	Shard int
	// Err is the cause.
	Err error
}

func (e *ShardError) Error() string { return fmt.Sprintf("shard %d: %v", e.Shard, e.Err) }

// Unwrap returns the cause.
func (e *ShardError) Unwrap() error { return e.Err }

// invalid returns an error that lists the problems, or nil if there are none.
func invalid(function string, problems ...string) error {
	if len(problems) == 0 {
		return nil
	}
	return &Error{Code: CodeInvalidOptions, Message: function + ": " + strings.Join(problems, "; ")}
}

func unexpected(format string, arguments ...any) *Error {
	return &Error{Code: CodeUnexpectedAnswer, Message: fmt.Sprintf(format, arguments...), OutcomeUnknown: true}
}

// callError returns the [Error] in err. For any other error, such as a cancellation, the outcome is unknown.
func callError(err error) *Error {
	if failure, ok := err.(*Error); ok {
		return failure
	}
	return &Error{OutcomeUnknown: true}
}

// contextError returns the error of a finished context. It matches both the context's error and its cause.
func contextError(ctx context.Context) error {
	err, cause := ctx.Err(), context.Cause(ctx)
	if cause == err || cause == ErrClosed {
		return cause
	}
	return fmt.Errorf("%w: %w", err, cause)
}
