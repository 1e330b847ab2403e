// Package sqlfence runs transactions of database/sql, pgx and GORM under a fencing token, on PostgreSQL, MySQL and
// MariaDB. It imports no driver. The database needs the objects that [Migrate] creates.
package sqlfence

import (
	"context"
	"database/sql"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// Lease is a *[fencepost.Lease], or a [fencepost.LeaseInfo] that another process has sent. The guard needs its Domain,
// Token, Issuer and Incarnation.
type Lease interface{ Info() fencepost.LeaseInfo }

// All combines leases, one for each domain, for Fenced, [FencedValue] and Write. All their fences pass, or none. The work
// may write if one lease is exclusive, and the default limit is the shortest TTL. The result has no Info of its own.
func All[L Lease](leases ...L) Lease { return fences.All(leases) }

// Work is the body of a guarded transaction. It must write only through tx, and must not commit or roll back. It may run
// up to five times, so it must have no effects outside the transaction.
type Work func(ctx context.Context, tx *sql.Tx) error

// Guard fences the transactions of one database. Create it with [Postgres] or [MySQL], and set its fields before the
// first use. It is then safe for concurrent use.
type Guard struct {
	// Limit is how long a transaction may block the next holder, from 100 ms to 24 h. The default is the lease's TTL, or
	// 3 s for a lease without one. On MySQL and MariaDB, a paused process can block for up to twice as long.
	Limit time.Duration
	// Isolation is read committed, repeatable read or serializable. Every level is safe. The default is the connection's
	// own.
	Isolation sql.IsolationLevel

	dialect dialect[*sql.Tx]
}

// GuardOf is a [Guard] whose work gets a library's own type of transaction. Create it with [Pgx] or [Gorm].
type GuardOf[Tx any] struct {
	// Limit has the meaning of [Guard.Limit].
	Limit time.Duration
	// Isolation has the meaning of [Guard.Isolation].
	Isolation sql.IsolationLevel

	dialect dialect[Tx]
}

// Fenced raises the fence of the lease's domain, calls work in a new transaction, and commits if work returns nil. The
// work sees every commit of the earlier holders, and may only read if the lease is shared. The rules of [Work] apply.
//
// The error is that of the work or the driver, or has a [fencepost.GuardError]. The latter may be a [RejectedError], or
// match [ErrMovedBack], [ErrWorkTimeout] or [ErrNotSetUp]. Fenced also fails if the work ends the transaction, if ctx is
// that of other work on the same database, or if the pool has no connection within the limit. The driver's error at the
// commit leaves the result unknown.
func (g *Guard) Fenced(ctx context.Context, lease Lease, work func(ctx context.Context, tx *sql.Tx) error) error {
	return (*GuardOf[*sql.Tx])(g).Fenced(ctx, lease, work)
}

// Fenced works like [Guard.Fenced].
func (g *GuardOf[Tx]) Fenced(ctx context.Context, lease Lease, work func(ctx context.Context, tx Tx) error) error {
	return g.call(ctx, lease, work)
}

type fencer[Tx any] interface {
	Fenced(context.Context, Lease, func(context.Context, Tx) error) error
}

// FencedValue calls Fenced on any guard. It returns the value of the work that has committed, or else the zero value.
// It rolls back and fails if that value is an iterator, a channel or unread rows, which would outlast the transaction.
func FencedValue[T, Tx any](ctx context.Context, guard fencer[Tx], lease Lease, work func(ctx context.Context, tx Tx) (T, error)) (T, error) {
	var value, zero T
	err := guard.Fenced(ctx, lease, func(ctx context.Context, tx Tx) (err error) {
		if value, err = work(ctx, tx); err != nil {
			return err
		}
		return requireFinished(value)
	})
	if err != nil {
		return zero, err
	}
	return value, nil
}
