package sqlfence

import (
	"errors"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

var (
	// ErrStale matches a [RejectedError] whose Reason is "stale" in [errors.Is].
	ErrStale = errors.New("sqlfence: the token is stale")
	// ErrWorkTimeout means that the work exceeded [Guard.Limit], so nothing was written.
	ErrWorkTimeout = errors.New("sqlfence: the work did not finish in time, and was rolled back")
	// ErrMovedBack means that the database has lost a raise, as after a failover or a restore. A stale holder may have
	// written since. The work did not run. Check the data, and acquire a new lease.
	ErrMovedBack = errors.New("sqlfence: the fence has moved back")
	// ErrNotSetUp means that the database lacks the fencing objects or has outdated ones, or that the account may not
	// use them.
	ErrNotSetUp = errors.New("sqlfence: the database is not set up for this account: " +
		"run `fencepost fence migrate --grant ACCOUNT` as its owner, or call Migrate")

	errNested = fences.Errorf(fencepost.CodeUnsafeUse,
		"sqlfence: the caller is already in a transaction: use its tx, or call Fenced after it has ended")
	// The guard would end the caller's transaction, whose later writes would then commit without a fence.
	errInTransaction = fences.Errorf(fencepost.CodeUnsafeUse,
		"sqlfence: the connection is already in a transaction: end that first, or give the guard a plain pool")
)

// notSetUp adds [ErrNotSetUp] to the driver's error.
func notSetUp(code string, cause error) error {
	return fences.Errorf(code, "%w: %w", ErrNotSetUp, cause)
}

// leftItsTransaction explains an error that shows that the work has committed or rolled back, or has tried to.
func leftItsTransaction(cause error) error {
	return fences.Errorf(fencepost.CodeLeftTransaction, "sqlfence: the work must leave its transaction open: return nil "+
		"to commit, or an error to roll back: %w", cause)
}

// RejectedError reports that the database did not accept a token. Nothing was written. Never repeat the transaction
// under the same lease.
type RejectedError struct {
	// Domain is the domain of the lease.
	Domain string
	// Token is the rejected token.
	Token int64
	// Fence is the highest token that the database has accepted for the domain.
	Fence int64
	// Reason is one of these:
	//   - "stale": the token is lower than the fence.
	//   - "issuer": the fence belongs to another cluster.
	//   - "incarnation": the token equals the fence, but is from another incarnation of the cluster.
	//   - "jump": the token is too far above the fence.
	Reason string
}

func (e *RejectedError) Error() string {
	return "sqlfence: " + fences.Rejection(e.Domain, e.Token, e.Fence, e.Reason)
}

// Is reports whether target is [ErrStale] and the token is stale.
func (e *RejectedError) Is(target error) bool { return target == ErrStale && e.Reason == "stale" }

// As lets [errors.As] find a [fencepost.GuardError].
func (e *RejectedError) As(target any) bool {
	return fences.AsGuardError(target, fences.RejectionCodes[e.Reason], e)
}

// rejection returns nil for the status of accepted tokens. The server reports the fences up to the one that rejects.
func (r request) rejection(status string, found ...int64) error {
	if status == "ready" || status == "raised" {
		return nil
	}
	last := len(found) - 1
	return &RejectedError{Domain: r.leases[last].Domain, Token: r.leases[last].Token, Fence: found[last], Reason: status}
}
