package sqlfence

// This file has the deprecated calls. Go keeps a method in the package of its type, so they have no folder.

import (
	"context"
	"database/sql"
)

// Open raises the fence to the lease's token. After that, no earlier holder can write. Call it before you read anything
// outside [Guard.Run]. Its errors are those of Run. If the database later loses the raise, transactions under this lease
// on the same pool fail with [ErrMovedBack].
//
// Deprecated: Read inside [Guard.Fenced], which raises the fence itself.
func (g *Guard) Open(ctx context.Context, lease Lease) error {
	return (*GuardOf[*sql.Tx])(g).Open(ctx, lease)
}

// Run starts a transaction that checks and raises the fence of the lease's domain, calls work, and commits if work
// returns nil. It repeats the transaction after a deadlock or a serialization failure.
//
// If the database rejects the token, work does not run and the error is a [RejectedError]. Work that exceeds its time
// is rolled back with [ErrWorkTimeout]. An error of the commit itself leaves the result unknown.
//
// Deprecated: Use [Guard.Fenced]. Run may write under a shared lease, and loses its raise if the work fails. On MySQL
// and MariaDB, Fenced returns a deadlock in the work, so repeat the call yourself.
func (g *Guard) Run(ctx context.Context, lease Lease, work Work) error {
	return (*GuardOf[*sql.Tx])(g).Run(ctx, lease, work)
}

// Open works like [Guard.Open].
//
// Deprecated: Read inside [GuardOf.Fenced], which raises the fence itself.
func (g *GuardOf[Tx]) Open(ctx context.Context, lease Lease) error {
	return g.call(ctx, openCall, lease, func(context.Context, Tx) error { return nil })
}

// Run works like [Guard.Run]. The rules of [Work] apply.
//
// Deprecated: Use [GuardOf.Fenced].
func (g *GuardOf[Tx]) Run(ctx context.Context, lease Lease, work func(ctx context.Context, tx Tx) error) error {
	return g.call(ctx, runCall, lease, work)
}
