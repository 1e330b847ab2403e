package redisfence

import (
	"errors"
	"fmt"
	"strings"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

var (
	// ErrStale matches a [RejectedError] whose Reason is "stale" in [errors.Is].
	ErrStale = errors.New("redisfence: the token is stale")
	// ErrMovedBack means that the server has lost a raise, as after a failover or a restore. A stale holder may have
	// written since. The work did not run. Check the data, and acquire a new lease.
	ErrMovedBack = errors.New("redisfence: the fence has moved back")
)

// RejectedError reports that the server did not accept a token. Nothing was written. Never repeat the operation under
// the same lease.
type RejectedError struct {
	// Domain is the domain of the lease.
	Domain string
	// Token is the rejected token.
	Token int64
	// Fence is the highest token that the server has accepted for the domain.
	Fence int64
	// Reason is "stale", "issuer", "incarnation" or "jump", as in package sqlfence.
	Reason string
}

func (e *RejectedError) Error() string {
	return "redisfence: " + fences.Rejection(e.Domain, e.Token, e.Fence, e.Reason)
}

// Is reports whether target is [ErrStale] and the token is stale.
func (e *RejectedError) Is(target error) bool { return target == ErrStale && e.Reason == "stale" }

// As lets [errors.As] find a [fencepost.GuardError].
func (e *RejectedError) As(target any) bool {
	return fences.AsGuardError(target, fences.RejectionCodes[e.Reason], e)
}

// CommandError reports that a command of a list failed. Redis does not roll back, so the earlier ones stay applied.
type CommandError struct {
	// Replies holds the replies to the earlier commands. Its length is the index of the failed one.
	Replies []any
	// Message is the server's error.
	Message string
}

func (e *CommandError) Error() string {
	return fmt.Sprintf("redisfence: command %d failed; the %d before it stay applied, and the rest did not run: %s",
		len(e.Replies)+1, len(e.Replies), e.Message)
}

// As lets [errors.As] find a [fencepost.GuardError].
func (e *CommandError) As(target any) bool {
	return fences.AsGuardError(target, fencepost.CodeRedisCommand, e)
}

// explained names the rule behind a write that the server has forbidden.
func explained(err error) error {
	if err != nil && strings.Contains(err.Error(), "not allowed from read-only scripts") {
		return fences.SharedLease("redisfence", err)
	}
	return err
}
