package sqlfence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

const (
	maxAttempts = 5
	// backoff is the longest pause before the second attempt. It doubles with each further attempt.
	backoff = 10 * time.Millisecond
)

// The committed tokens belong to the process, because many programs create a guard for each call.
var committed fences.Memory

// committedAnywhere has the tokens of Fenced in all databases, because a batch learns its database only after its commit.
var committedAnywhere fences.Memory

var errRaisedAgain = errors.New("sqlfence: the fence changed again after its raise")

// workOn is the key under which the context of a work holds the context of its transaction.
type workOn struct{ pool any }

// workIn works like workOn for all pools of one database. The zero value stands for any database.
type workIn struct{ database string }

// isInside reports whether ctx is that of work which still runs, and which the key describes.
func isInside(ctx context.Context, key any) bool {
	outer, ok := ctx.Value(key).(context.Context)
	return ok && outer.Err() == nil
}

// call is one call of Fenced or Write. docs/internals/fenced.md specifies its steps.
type call[Tx any] struct {
	request
	dialect dialect[Tx]
	work    func(context.Context, Tx) error
}

func (g *GuardOf[Tx]) newCall(ctx context.Context, lease Lease, work func(context.Context, Tx) error) (call[Tx], error) {
	request, err := g.request(lease)
	if err != nil {
		return call[Tx]{}, err
	}
	// The inner transaction could wait for the outer one, and would commit even if that one failed.
	if isInside(ctx, workOn{g.dialect.pool()}) {
		return call[Tx]{}, errNested
	}
	return call[Tx]{request: request, dialect: g.dialect, work: work}, nil
}

func (g *GuardOf[Tx]) call(ctx context.Context, lease Lease, work func(context.Context, Tx) error) error {
	c, err := g.newCall(ctx, lease, work)
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		worked, err := c.attempt(ctx)
		failedAfterEarlyRaise := err != nil && worked != nil && worked.flush != nil
		if failedAfterEarlyRaise && worked.flush(ctx) {
			c.remember(worked)
		}
		// A rejection that the work returns belongs to another call, which has reported it.
		if rejected, ok := err.(*RejectedError); ok && worked == nil {
			fences.ReportRejection(ctx, lease, rejected.Domain, rejected.Reason)
		}
		if err == nil || !c.mayRepeat(ctx, err, worked) {
			return withCause(ctx, err)
		}
		if attempt == maxAttempts {
			if worked == nil {
				err = fences.Errorf(fencepost.CodeContention, "sqlfence: other transactions blocked the fence of %s in %d "+
					"attempts of up to %v: try again, or raise the guard's Limit: %w", c.domains(), attempt, c.limit, err)
			}
			return withCause(ctx, err)
		}
		time.Sleep(rand.N(backoff << (attempt - 1)))
	}
}

func (c call[Tx]) mayRepeat(ctx context.Context, err error, worked *transaction) bool {
	if errors.Is(err, ErrWorkTimeout) {
		return false
	}
	if err == errRaisedAgain || c.dialect.isLockTimeout(err) {
		return worked == nil
	}
	return c.dialect.isContention(err) && (worked == nil || worked.mayHaveCommitted == nil || !worked.mayHaveCommitted(ctx))
}

// attempt returns the transaction of the work, or nil if the work has not begun.
func (c call[Tx]) attempt(ctx context.Context) (worked *transaction, err error) {
	// The first transaction may only raise the fences.
	for range 2 {
		if worked, err = c.transact(ctx); worked != nil || err != nil {
			return worked, err
		}
	}
	return nil, errRaisedAgain
}

func (c call[Tx]) transact(parent context.Context) (worked *transaction, err error) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	ctx = context.WithValue(ctx, workOn{c.dialect.pool()}, ctx)
	c.isNew = c.hasNewToken
	tx, open, err := c.dialect.begin(ctx, c.request)
	if err != nil {
		return nil, err
	}
	defer open.release()
	if isInside(parent, workIn{open.database}) {
		return nil, errNested
	}
	if err := c.checkFences(open); err != nil {
		return nil, err
	}
	if open.durable {
		c.remember(open)
	}
	if !open.onlyRaises {
		worked = open
		ctx := context.WithValue(context.WithValue(ctx, workIn{open.database}, ctx), workIn{}, ctx)
		// Asking the parent makes the context of a lease read the clock.
		if err := cmp.Or(c.runWork(ctx, cancel, tx, open), parent.Err()); err != nil {
			if !c.readOnly() && c.dialect.isReadOnly(err) {
				open.retire()
			}
			return worked, err
		}
	}
	if err = open.commit(); err == nil {
		c.remember(open)
	}
	return worked, err
}

// hasNewToken reports whether a raise may commit before checkFences. It cannot then hide a fence that has moved back.
func (c call[Tx]) hasNewToken() bool {
	return len(c.leases) == 1 && !c.readOnly() && committedAnywhere.Reached(nil, c.leases[0]) == 0
}

// store identifies the database of a call. A single connection does not outlive a failover.
func (c call[Tx]) store(open *transaction) any {
	if _, ok := c.dialect.pool().(*unpooled); ok {
		return open.database
	}
	return c.dialect.pool()
}

// remember must follow a commit. Until then, a crash can undo the early raise of this call or of a peer.
func (c call[Tx]) remember(open *transaction) {
	for _, lease := range c.leases {
		committed.Remember(c.store(open), lease)
		committedAnywhere.Remember(nil, lease)
	}
}

// checkFences fails if a fence has moved back. The fences are locked, so no concurrent call can have raised one since.
func (c call[Tx]) checkFences(open *transaction) error {
	for at, lease := range c.leases {
		reached := committed.Reached(c.store(open), lease)
		if open.found[at] < reached {
			return fences.MovedBack(ErrMovedBack, lease.Domain, reached, open.found[at])
		}
	}
	return nil
}

func (c call[Tx]) runWork(ctx context.Context, cancel context.CancelCauseFunc, tx Tx, open *transaction) error {
	// The timer rolls the transaction back even if the work ignores its context.
	timer := time.AfterFunc(open.workLimit-time.Since(open.started), func() { cancel(ErrWorkTimeout) })
	defer timer.Stop()
	err := c.work(ctx, tx)
	// The server has the same limit, but the client's clock has started first.
	late := time.Since(open.started) >= open.workLimit
	if !timer.Stop() || late {
		return c.timedOut(open.workLimit, err)
	}
	if c.readOnly() && c.dialect.isForbiddenWrite(err) {
		return fences.SharedLease("sqlfence", err)
	}
	if sqlState(err) == leftTransaction {
		return leftItsTransaction(err)
	}
	return err
}

func (c call[Tx]) timedOut(workLimit time.Duration, err error) error {
	timedOut := fmt.Errorf("%w: it had %v of a Limit of %v; shorten the work, or raise the guard's Limit, whose "+
		"default is the lease's TTL", ErrWorkTimeout, workLimit, c.limit)
	if err != nil {
		timedOut = fmt.Errorf("%w; the work returned: %w", timedOut, err)
	}
	return &fencepost.GuardError{Code: fencepost.CodeWorkTimeout, Err: timedOut}
}

// withCause adds the reason why ctx has ended, such as the loss of a lease. Drivers report only a cancelled statement.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}
