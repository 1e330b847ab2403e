// Package sqlfence runs transactions of database/sql, pgx and GORM under a fencing token, on PostgreSQL, MySQL and
// MariaDB. It imports no driver. The database needs the objects that "fencepost fence migrate" creates.
package sqlfence

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"fencepost.invalid/fencepost"
)

const (
	// defaultLimit is the minimum TTL of a cluster. It applies to a lease without a TTL.
	defaultLimit = 3 * time.Second
	maxLimit     = time.Hour
	maxAttempts  = 5
	// backoff is the longest pause before the second attempt. It doubles with each further attempt.
	backoff = 10 * time.Millisecond
	// timerSkew is the time by which the server's timer may be ahead, because it starts before its response arrives.
	timerSkew = 50 * time.Millisecond
)

// Lease is a *[fencepost.Lease], or a [fencepost.LeaseInfo] that another process has sent. The guard needs its Domain,
// Token, Issuer and Incarnation.
type Lease interface{ Info() fencepost.LeaseInfo }

// Work is the body of a guarded transaction. It must write only through tx, and must not commit or roll back. It may run
// up to five times, so it must have no effects outside the transaction.
type Work func(ctx context.Context, tx *sql.Tx) error

// Guard fences the transactions of one database. Create it with [Postgres] or [MySQL], and set its fields before the
// first use. It is then safe for concurrent use.
type Guard struct {
	// Limit is how long a transaction may block the next holder, even if this process is paused. It is from 100 ms
	// (2 s on MySQL and MariaDB) to 1 h, and should not exceed the lease's TTL, which is the default. The work gets all
	// of it on PostgreSQL 17 and later, and about a third on the other servers.
	Limit time.Duration
	// Isolation is read committed, repeatable read or serializable. Every level is safe. The default is read committed
	// on PostgreSQL, and repeatable read on MySQL and MariaDB.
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

// dialect is the part of a guard that depends on the server and the library.
type dialect[Tx any] interface {
	minLimit() time.Duration
	// begin starts a transaction, checks and locks the fence, and sets the time limits. The transaction is rolled back
	// when ctx ends.
	begin(ctx context.Context, request request) (*transaction[Tx], error)
	// isContention reports whether the server aborted a transaction that may succeed if it is repeated.
	isContention(err error) bool
}

// request holds the arguments of one transaction.
type request struct {
	lease     fencepost.LeaseInfo
	limit     time.Duration
	isolation sql.IsolationLevel
}

// transaction is a transaction whose token was accepted.
type transaction[Tx any] struct {
	tx Tx
	// workLimit is the share of the limit that the client must enforce itself.
	workLimit time.Duration
	commit    func() error
	// release rolls the transaction back unless it has committed, and gives up its connection.
	release func()
}

// Open raises the fence to the lease's token. After that, no earlier holder can write. Call it before you read anything
// outside [Guard.Run]. Its errors are those of Run.
func (g *Guard) Open(ctx context.Context, lease Lease) error {
	return (*GuardOf[*sql.Tx])(g).Open(ctx, lease)
}

// Run starts a transaction that checks and raises the fence of the lease's domain, calls work, and commits if work
// returns nil. It repeats the transaction after a deadlock or a serialization failure.
//
// If the database rejects the token, work does not run and the error is a [RejectedError]. Work that exceeds its time
// is rolled back with [ErrWorkTimeout]. An error of the commit itself leaves the result unknown.
func (g *Guard) Run(ctx context.Context, lease Lease, work Work) error {
	return (*GuardOf[*sql.Tx])(g).Run(ctx, lease, work)
}

// Open works like [Guard.Open].
func (g *GuardOf[Tx]) Open(ctx context.Context, lease Lease) error {
	return g.Run(ctx, lease, func(context.Context, Tx) error { return nil })
}

// Run works like [Guard.Run]. The rules of [Work] apply.
func (g *GuardOf[Tx]) Run(ctx context.Context, lease Lease, work func(ctx context.Context, tx Tx) error) error {
	request, err := g.request(lease.Info())
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		err := g.attempt(ctx, request, work)
		if err == nil || attempt == maxAttempts || errors.Is(err, ErrWorkTimeout) || !g.dialect.isContention(err) {
			return err
		}
		time.Sleep(rand.N(backoff << (attempt - 1)))
	}
}

func (g *GuardOf[Tx]) request(lease fencepost.LeaseInfo) (request, error) {
	least := g.dialect.minLimit()
	limit := cmp.Or(g.Limit, min(max(cmp.Or(lease.TTL, defaultLimit), least), maxLimit))
	var err error
	switch {
	case 0 < limit && limit < time.Millisecond:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v (a number without a unit counts "+
			"nanoseconds: write 15 * time.Second)", limit, least, maxLimit)
	case limit < least || limit > maxLimit:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v", limit, least, maxLimit)
	case g.Isolation != sql.LevelDefault && isolationNames[g.Isolation] == "":
		err = fmt.Errorf("sqlfence: Isolation is %v, but must be read committed, repeatable read or serializable", g.Isolation)
	case lease.Domain == "" || lease.Token < 1 || lease.Issuer == "" || lease.Incarnation == "":
		err = errors.New("sqlfence: the lease needs a Domain, a positive Token, an Issuer and an Incarnation")
	}
	return request{lease, limit, g.Isolation}, err
}

var isolationNames = map[sql.IsolationLevel]string{
	sql.LevelReadCommitted:  "read committed",
	sql.LevelRepeatableRead: "repeatable read",
	sql.LevelSerializable:   "serializable",
}

func (g *GuardOf[Tx]) attempt(parent context.Context, request request, work func(context.Context, Tx) error) error {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	open, err := g.dialect.begin(ctx, request)
	if err != nil {
		return withCause(parent, err)
	}
	defer open.release()
	// The timer rolls the transaction back even if the work ignores its context.
	started := time.Now()
	timer := time.AfterFunc(open.workLimit, func() { cancel(ErrWorkTimeout) })
	defer timer.Stop()
	err = work(ctx, open.tx)
	// The server has the same limit, and may enforce it first.
	late := nearLimit(time.Since(started), open.workLimit)
	if !timer.Stop() || err != nil && late {
		timedOut := fmt.Errorf("%w: it had %v of a Limit of %v", ErrWorkTimeout, open.workLimit, request.limit)
		if err != nil {
			timedOut = fmt.Errorf("%w; the work returned: %w", timedOut, err)
		}
		return withCause(parent, timedOut)
	}
	// Asking the parent makes the context of a lease read the clock.
	if err = cmp.Or(err, parent.Err()); err == nil {
		err = open.commit()
	}
	return withCause(parent, err)
}

// nearLimit reports whether the server's timer may have ended the work. The margin shrinks with a short limit, which it
// would otherwise cover entirely.
func nearLimit(elapsed, workLimit time.Duration) bool {
	return elapsed >= workLimit-min(timerSkew, workLimit/4)
}

// withCause adds the reason why ctx has ended, such as the loss of a lease. Drivers report only a cancelled statement.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}
