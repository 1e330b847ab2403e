package drivertest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
)

func TestAStaleTokenWritesNothing(t *testing.T) {
	onEachServer(t, func(d *database) {
		for at, level := range []sql.IsolationLevel{sql.LevelDefault, sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
			d.guard.Isolation = level
			old, current := d.lease(int64(2*at)), d.lease(int64(2*at+1))
			d.is(d.run(old, d.write(fmt.Sprint(at, "a"))), nil)
			d.is(d.run(current, doNothing), nil)
			err := d.run(old, func(context.Context, *sql.Tx) error { return errors.New("the work ran") })
			d.is(err, sqlfence.ErrStale)
			d.hasCode(err, fencepost.CodeStale)
			rejected, ok := errors.AsType[*sqlfence.RejectedError](err)
			want := sqlfence.RejectedError{Domain: d.domain, Token: old.Token, Fence: current.Token, Reason: "stale"}
			if !ok || *rejected != want {
				d.Fatalf("got %+v, want %+v", rejected, want)
			}
			d.is(d.run(current, d.write(fmt.Sprint(at, "b"))), nil)
		}
		d.expectLedger("0a 0b 1a 1b 2a 2b 3a 3b")
	})
}

func TestASuccessorSeesTheCommitThatItWaitedFor(t *testing.T) {
	onEachServer(t, func(d *database) {
		d.guard.Isolation = sql.LevelRepeatableRead
		seen := make(chan error, 1)
		d.is(d.run(d.lease(1), d.writeAnd("a", func(context.Context, *sql.Tx) error {
			go func() {
				seen <- d.run(d.lease(2), func(ctx context.Context, tx *sql.Tx) error {
					return tx.QueryRowContext(ctx, "select entry from ledger where domain = '"+d.domain+"'").Scan(new(string))
				})
			}()
			// The successor usually waits for the fence by now. The test also passes if it starts later.
			time.Sleep(300 * time.Millisecond)
			return nil
		})), nil)
		d.is(<-seen, nil)
	})
}

func TestFailedWorkLeavesNoWriteAndNoSetting(t *testing.T) {
	onEachServer(t, func(d *database) {
		d.db.SetMaxOpenConns(1)
		settings := func() (text string) {
			d.is(d.db.QueryRow(d.pick(
				"select concat(current_setting('lock_timeout'), current_setting('statement_timeout'))",
				"select concat(@@autocommit, @@innodb_lock_wait_timeout, @@wait_timeout, @@net_write_timeout)",
			)).Scan(&text), nil)
			return text
		}
		before := settings()
		failed := errors.New("the work failed")
		var cancel context.CancelCauseFunc
		for _, ending := range []struct {
			work sqlfence.Work
			want error
		}{
			{func(context.Context, *sql.Tx) error { return nil }, nil},
			{func(context.Context, *sql.Tx) error { return failed }, failed},
			{func(context.Context, *sql.Tx) error { panic(failed) }, failed},
			{func(context.Context, *sql.Tx) error { cancel(fencepost.ErrLost); return nil }, fencepost.ErrLost},
		} {
			work := d.writeAnd("a", ending.work)
			var ctx context.Context
			ctx, cancel = context.WithCancelCause(context.Background())
			d.is(recovered(func() error { return d.guard.Fenced(ctx, d.lease(1), work) }), ending.want)
			cancel(nil)
			if after := settings(); after != before {
				d.Fatalf("the settings changed from %s to %s", before, after)
			}
			d.expectLedger("a")
		}
	})
}

func recovered(call func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = value.(error)
		}
	}()
	return call()
}

func TestContentionIsRetriedFiveTimes(t *testing.T) {
	onEachServer(t, func(d *database) {
		// These servers cannot tell whether the work has committed, so the guard never repeats it.
		if d.Driver == "mysql" {
			return
		}
		for _, failures := range []int{4, 5} {
			attempts := 0
			err := d.run(d.lease(1), d.writeAnd(fmt.Sprint(failures), func(ctx context.Context, tx *sql.Tx) error {
				if attempts++; attempts > failures {
					return nil
				}
				_, err := tx.ExecContext(ctx, d.deadlock())
				return fmt.Errorf("wrapped: %w", err)
			}))
			if attempts != 5 || (err == nil) != (failures == 4) {
				d.Fatalf("%d failures: got %v after %d attempts", failures, err, attempts)
			}
		}
		d.expectLedger("4")
	})
}

func TestWorkThatReturnsALazyValueIsRolledBack(t *testing.T) {
	onEachServer(t, func(d *database) {
		for _, lazy := range []any{slices.Values([]int{1}), make(chan int), new(sql.Rows)} {
			_, err := sqlfence.FencedValue(context.Background(), d.guard, d.lease(1), func(ctx context.Context, tx *sql.Tx) (any, error) {
				return lazy, d.write("a")(ctx, tx)
			})
			d.hasCode(err, fencepost.CodeUnsafeUse)
		}
		d.expectLedger("")
	})
}

func TestMistakesAreExplained(t *testing.T) {
	onEachServer(t, func(d *database) {
		_, stranger := d.open(d.Stranger)
		err := stranger.Fenced(context.Background(), d.lease(1), doNothing)
		d.is(err, sqlfence.ErrNotSetUp)
		d.hasCode(err, fencepost.CodeNotGranted)
		expect := func(lease fencepost.LeaseInfo, message string) {
			d.says(d.run(lease, d.write("a")), message)
		}
		expect(fencepost.LeaseInfo{Domain: d.domain, Token: base}, "needs a Domain")
		d.guard.Isolation = sql.LevelReadUncommitted
		expect(d.lease(1), "Isolation is Read Uncommitted")
		d.guard.Limit = 10
		expect(d.lease(1), "Limit is 10ns")
	})
}
