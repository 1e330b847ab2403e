package sqlfence

import (
	"errors"
	"fmt"
)

var (
	// ErrStale matches a [RejectedError] whose Reason is "stale" in [errors.Is].
	ErrStale = errors.New("sqlfence: the token is stale")
	// ErrWorkTimeout means that the work exceeded its share of [Guard.Limit], so nothing was written.
	ErrWorkTimeout = errors.New("sqlfence: the work did not finish in time, and was rolled back")
	// ErrNotSetUp means that the database lacks the fencing objects, or that the account may not use them.
	ErrNotSetUp = errors.New("sqlfence: the database is not set up for this account: " +
		"run `fencepost fence migrate --grant ACCOUNT` as its owner")
)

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

var explanations = map[string]string{
	"stale":       "a newer lease has written, so stop the work of this one",
	"issuer":      "the fence belongs to another cluster; if the domain has moved, have its owner allow the new issuer",
	"incarnation": "two incarnations issue the same tokens, so stop the obsolete cluster and acquire a new lease",
	"jump":        "the token is too far above the fence; if it is genuine, run `fencepost fence reset`",
}

func (e *RejectedError) Error() string {
	return fmt.Sprintf("sqlfence: token %d of %s was rejected (%s) at fence %d: %s",
		e.Token, e.Domain, e.Reason, e.Fence, explanations[e.Reason])
}

// Is reports whether target is [ErrStale] and the token is stale.
func (e *RejectedError) Is(target error) bool { return target == ErrStale && e.Reason == "stale" }

// rejection returns nil for the status "applied".
func (r request) rejection(status string, fence int64) error {
	if status == "applied" {
		return nil
	}
	return &RejectedError{Domain: r.lease.Domain, Token: r.lease.Token, Fence: fence, Reason: status}
}
