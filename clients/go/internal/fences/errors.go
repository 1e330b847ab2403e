package fences

import (
	"fmt"

	"fencepost.invalid/fencepost"
)

// Errorf returns a [fencepost.GuardError].
func Errorf(code, format string, arguments ...any) error {
	return &fencepost.GuardError{Code: code, Err: fmt.Errorf(format, arguments...)}
}

// AsGuardError implements the method As for an error type of a guard, which callers may also match by a type assertion.
func AsGuardError(target any, code string, err error) bool {
	found, ok := target.(**fencepost.GuardError)
	if ok {
		*found = &fencepost.GuardError{Code: code, Err: err}
	}
	return ok
}

// SharedLease explains why a store has rejected a write.
func SharedLease(guard string, cause error) error {
	return Errorf(fencepost.CodeSharedLease,
		"%s: the lease is shared, so its work may only read; acquire an exclusive lease to write: %w", guard, cause)
}

// RejectionCodes has the code of each reason for a rejection.
var RejectionCodes = map[string]string{
	"stale":       fencepost.CodeStale,
	"issuer":      fencepost.CodeIssuer,
	"incarnation": fencepost.CodeIncarnation,
	"jump":        fencepost.CodeJump,
}

var explanations = map[string]string{
	"stale":       "a newer lease has written, so stop the work of this one",
	"issuer":      "the fence belongs to another cluster; if the domain has moved, have its owner allow the new issuer",
	"incarnation": "two incarnations issue the same tokens, so stop the obsolete cluster and acquire a new lease",
	"jump":        "the token is too far above the fence; if it is genuine, run `fencepost fence reset`",
}

// Rejection explains why a fence did not accept a token.
func Rejection(domain string, token, fence int64, reason string) string {
	return fmt.Sprintf("token %d of %s was rejected (%s) at fence %d: %s", token, domain, reason, fence, explanations[reason])
}

// MovedBack adds the details to a guard's ErrMovedBack.
func MovedBack(kind error, domain string, reached, found int64) error {
	return Errorf(fencepost.CodeMovedBack, "%w from token %d to %d for %s, as after a crash, a failover or a restore: check the "+
		"data, and acquire a new lease; after a reset by an operator, restart this process", kind, reached, found, domain)
}
