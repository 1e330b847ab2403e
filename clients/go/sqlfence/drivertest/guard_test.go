package drivertest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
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
			d.is(d.guard.Open(context.Background(), current), nil)
			err := d.run(old, func(context.Context, *sql.Tx) error { return errors.New("the work ran") })
			d.is(err, sqlfence.ErrStale)
			var rejected *sqlfence.RejectedError
			want := sqlfence.RejectedError{Domain: d.domain, Token: old.Token, Fence: current.Token, Reason: "stale"}
			if !errors.As(err, &rejected) || *rejected != want {
				d.Fatalf("got %+v, want %+v", rejected, want)
			}
			d.is(d.run(current, d.write(fmt.Sprint(at, "b"))), nil)
		}
		d.expectLedger("0a 0b 1a 1b 2a 2b 3a 3b")
	})
}

func TestOtherRejectionsHaveTheirReason(t *testing.T) {
	onEachServer(t, func(d *database) {
		d.is(d.run(d.lease(1), d.write("a")), nil)
		for reason, change := range map[string]func(*fencepost.LeaseInfo){
			"issuer":      func(lease *fencepost.LeaseInfo) { lease.Issuer = `fencepost:o'th\er` },
			"incarnation": func(lease *fencepost.LeaseInfo) { lease.Incarnation = "second" },
			"jump":        func(lease *fencepost.LeaseInfo) { lease.Token *= 2 },
		} {
			lease := d.lease(1)
			change(&lease)
			err := d.run(lease, d.write(reason))
			var rejected *sqlfence.RejectedError
			if !errors.As(err, &rejected) || rejected.Reason != reason || errors.Is(err, sqlfence.ErrStale) {
				d.Fatalf("got %v, want %s", err, reason)
			}
		}
		d.expectLedger("a")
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
		ctx, cancel := context.WithCancelCause(context.Background())
		defer cancel(nil)
		for _, ending := range []struct {
			work sqlfence.Work
			want error
		}{
			{func(context.Context, *sql.Tx) error { return nil }, nil},
			{func(context.Context, *sql.Tx) error { return failed }, failed},
			{func(context.Context, *sql.Tx) error { panic(failed) }, failed},
			{func(context.Context, *sql.Tx) error { cancel(fencepost.ErrLost); return nil }, fencepost.ErrLost},
		} {
			d.is(recovered(func() error { return d.guard.Run(ctx, d.lease(1), d.writeAnd("a", ending.work)) }), ending.want)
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

func TestWorkThatHangsDoesNotBlockTheSuccessor(t *testing.T) {
	onEachServer(t, func(d *database) {
		hanging := d.lease(1)
		// The TTL is the default limit.
		hanging.TTL = 6 * time.Second
		err := d.run(hanging, d.writeAnd("a", func(ctx context.Context, _ *sql.Tx) error {
			err := d.run(d.lease(2), d.write("b"))
			// The server's timer may fire first. Work that returned before the client's timer would fail at the commit.
			<-ctx.Done()
			return err
		}))
		d.is(err, sqlfence.ErrWorkTimeout)
		d.expectLedger("b")
	})
}

func TestContentionIsRetriedFiveTimes(t *testing.T) {
	onEachServer(t, func(d *database) {
		deadlock := d.pick("do $$ begin raise sqlstate '40P01'; end $$", "signal sqlstate '40001' set mysql_errno = 1213")
		for _, failures := range []int{4, 5} {
			attempts := 0
			err := d.run(d.lease(1), d.writeAnd(fmt.Sprint(failures), func(ctx context.Context, tx *sql.Tx) error {
				if attempts++; attempts > failures {
					return nil
				}
				_, err := tx.ExecContext(ctx, deadlock)
				return fmt.Errorf("wrapped: %w", err)
			}))
			if attempts != 5 || (err == nil) != (failures == 4) {
				d.Fatalf("%d failures: got %v after %d attempts", failures, err, attempts)
			}
		}
		d.expectLedger("4")
	})
}

func TestWorkThatEndsTheTransactionFails(t *testing.T) {
	onEachServer(t, func(d *database) {
		if d.run(d.lease(1), d.writeAnd("a", func(_ context.Context, tx *sql.Tx) error { return tx.Rollback() })) == nil {
			d.Fatal("a transaction that was rolled back counts as committed")
		}
		// PostgreSQL aborts a transaction at an error. MySQL does so only at a deadlock, for which the rollback stands.
		err := d.run(d.lease(1), d.writeAnd("b", func(ctx context.Context, tx *sql.Tx) error {
			tx.ExecContext(ctx, d.pick("select 1 / 0", "rollback"))
			d.write("c")(ctx, tx)
			return nil
		}))
		if err == nil {
			d.Fatal("an aborted transaction counts as committed")
		}
		d.expectLedger("")
	})
}

func TestMistakesAreExplained(t *testing.T) {
	onEachServer(t, func(d *database) {
		_, stranger := d.open(d.Stranger)
		d.is(stranger.Open(context.Background(), d.lease(1)), sqlfence.ErrNotSetUp)
		expect := func(lease fencepost.LeaseInfo, message string) {
			if err := d.run(lease, d.write("a")); err == nil || !strings.Contains(err.Error(), message) {
				d.Fatalf("got %v, want %s", err, message)
			}
		}
		expect(fencepost.LeaseInfo{Domain: d.domain, Token: base}, "needs a Domain")
		d.guard.Isolation = sql.LevelReadUncommitted
		expect(d.lease(1), "Isolation is Read Uncommitted")
		d.guard.Limit = 10
		expect(d.lease(1), "Limit is 10ns")
	})
}
