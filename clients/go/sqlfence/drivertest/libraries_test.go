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
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

// testLibrary checks a guard whose pool has one connection, so that a leak blocks the test. exec ignores every context.
func testLibrary[Tx any](d *database, guard *sqlfence.GuardOf[Tx], exec func(tx Tx, statement string) error) {
	ctx := context.Background()
	write := func(ctx context.Context, number int64, entry string, more func(Tx) error) error {
		return guard.Fenced(ctx, d.lease(number), func(_ context.Context, tx Tx) error {
			if err := exec(tx, fmt.Sprintf("insert into ledger values ('%s', '%s')", d.domain, entry)); err != nil {
				return err
			}
			return more(tx)
		})
	}
	succeed, failed := func(Tx) error { return nil }, errors.New("the work failed")
	d.is(write(ctx, 1, "a", succeed), nil)
	d.is(guard.Fenced(ctx, d.lease(2), doNothing), nil)
	d.is(write(ctx, 1, "stale", succeed), sqlfence.ErrStale)
	d.is(write(ctx, 2, "failed", func(Tx) error { return failed }), failed)
	d.is(recovered(func() error { return write(ctx, 2, "panic", func(Tx) error { panic(failed) }) }), failed)

	var ended Tx
	if write(ctx, 2, "aborted", func(tx Tx) error {
		ended = tx
		exec(tx, d.pick("select 1 / 0", "rollback"))
		return nil
	}) == nil {
		d.Fatal("an aborted transaction counts as committed")
	}
	if exec(ended, "select 1") == nil {
		d.Fatal("the handle has outlived its transaction")
	}

	for _, statement := range []string{"rollback", "commit", "commit and chain"} {
		err := guard.Fenced(ctx, d.lease(2), func(_ context.Context, tx Tx) error { return exec(tx, statement) })
		d.hasCode(err, fencepost.CodeLeftTransaction)
	}

	attempts := 0
	d.is(write(ctx, 2, "b", func(tx Tx) error {
		// Only on PostgreSQL does the guard repeat work after a deadlock.
		if attempts++; attempts > 1 || d.Driver == "mysql" {
			return nil
		}
		return exec(tx, d.deadlock())
	}), nil)

	// The server's limit is an hour, so only the client can free the fence for the successor.
	lost, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	d.is(write(lost, 2, "lost", func(Tx) error {
		lose(fencepost.ErrLost)
		return d.run(d.lease(3), d.write("c"))
	}), fencepost.ErrLost)

	guard.Limit = 2 * time.Second
	d.is(write(ctx, 3, "busy", func(tx Tx) (err error) {
		for ; err == nil; time.Sleep(10 * time.Millisecond) {
			err = exec(tx, "select 1")
		}
		return err
	}), sqlfence.ErrWorkTimeout)

	guard.Limit = 0
	d.is(write(ctx, 3, "d", succeed), nil)
	d.expectLedger("a b c d")
}

func TestLibrarySQL(t *testing.T) {
	onEachServer(t, func(d *database) {
		db, guard := d.open(d.App)
		db.SetMaxOpenConns(1)
		testLibrary(d, (*sqlfence.GuardOf[*sql.Tx])(guard), func(tx *sql.Tx, statement string) error {
			_, err := tx.Exec(statement)
			return err
		})
	})
}

func TestLibraryPgx(t *testing.T) {
	onEachServer(t, func(d *database) {
		if d.Driver == "mysql" {
			return
		}
		ctx := context.Background()
		pool, err := pgxpool.New(ctx, d.App+"&pool_max_conns=1")
		d.is(err, nil)
		defer pool.Close()
		testLibrary(d, sqlfence.Pgx(pool), func(tx pgx.Tx, statement string) error {
			_, err := tx.Exec(ctx, statement)
			return err
		})

		d.is(sqlfence.Pgx(pool).Fenced(ctx, d.lease(3), func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, "insert into ledger values ($1, 'early')", d.domain)
			d.is(err, nil)
			d.says(tx.Commit(ctx), "only the guard may commit")
			return nil
		}), pgx.ErrTxClosed)
		d.expectLedger("a b c d")

		connect := func(source string) *sqlfence.GuardOf[pgx.Tx] {
			conn, err := pgx.Connect(ctx, source)
			d.is(err, nil)
			d.Cleanup(func() { conn.Close(ctx) })
			return sqlfence.Pgx(conn)
		}
		d.is(connect(d.Stranger).Fenced(ctx, d.lease(3), doNothing), sqlfence.ErrNotSetUp)
		// A single connection must survive commits and rejections.
		guard := connect(d.App + "&default_query_exec_mode=simple_protocol")
		for _, guard.Isolation = range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
			d.is(guard.Fenced(ctx, d.lease(1), doNothing), sqlfence.ErrStale)
			var level string
			d.is(guard.Fenced(ctx, d.lease(3), func(ctx context.Context, tx pgx.Tx) error {
				return tx.QueryRow(ctx, "show transaction_isolation").Scan(&level)
			}), nil)
			if !strings.EqualFold(level, guard.Isolation.String()) {
				d.Fatalf("got %s, want %v", level, guard.Isolation)
			}
		}
	})
}

func TestLibraryPgxJoinsNoTransaction(t *testing.T) {
	onEachServer(t, func(d *database) {
		if d.Driver == "mysql" {
			return
		}
		ctx, failed := context.Background(), errors.New("the work failed")
		pool, err := pgxpool.New(ctx, d.App)
		d.is(err, nil)
		defer pool.Close()
		pooled, err := pool.Acquire(ctx)
		d.is(err, nil)
		defer pooled.Release()
		for _, guard := range []*sqlfence.GuardOf[pgx.Tx]{sqlfence.Pgx(pooled), sqlfence.Pgx(pooled.Conn())} {
			d.is(guard.Fenced(ctx, d.lease(1), func(ctx context.Context, tx pgx.Tx) error {
				if err := guard.Fenced(ctx, d.lease(1), doNothing); err == nil || !strings.Contains(err.Error(), "already in a transaction") {
					d.Errorf("got %v for a nested call", err)
				}
				_, err := tx.Exec(ctx, "insert into ledger values ($1, 'unfenced')", d.domain)
				d.is(err, nil)
				return failed
			}), failed)
		}
		d.expectLedger("")
	})
}

type ledger struct{ Domain, Entry string }

func (ledger) TableName() string { return "ledger" }

func (l ledger) AfterCreate(tx *gorm.DB) error {
	return tx.Exec("insert into ledger values (?, ?)", l.Domain, l.Entry+"hook").Error
}

type otherDialector struct{ gorm.Dialector }

func (otherDialector) Name() string { return "sqlite" }

func (d *database) openGorm(prepare bool) *gorm.DB {
	dialector := postgres.Open(d.App)
	if d.Driver == "mysql" {
		dialector = mysql.Open(d.App)
	}
	db, err := gorm.Open(dialector, &gorm.Config{PrepareStmt: prepare, Logger: logger.Discard})
	d.is(err, nil)
	pool, err := db.DB()
	d.is(err, nil)
	d.Cleanup(func() { pool.Close() })
	return db
}

func TestLibraryGorm(t *testing.T) {
	onEachServer(t, func(d *database) {
		for _, prepare := range []bool{false, true} {
			d.domain = fmt.Sprint(d.T.Name(), "/", prepare)
			db := d.openGorm(prepare)
			pool, err := db.DB()
			d.is(err, nil)
			pool.SetMaxOpenConns(1)
			guard, err := sqlfence.Gorm(db)
			d.is(err, nil)
			ctx, failed := context.Background(), errors.New("the work failed")
			testLibrary(d, guard, func(tx *gorm.DB, statement string) error { return tx.WithContext(ctx).Exec(statement).Error })

			pool.SetMaxOpenConns(2)
			for _, result := range []error{failed, nil} {
				d.is(guard.Fenced(ctx, d.lease(3), func(_ context.Context, tx *gorm.DB) error {
					d.is(tx.Create(&ledger{d.domain, "e"}).Error, nil)
					d.is(tx.Transaction(func(nested *gorm.DB) error {
						d.is(nested.Create(&ledger{d.domain, "nested"}).Error, nil)
						return failed
					}), failed)
					d.is(tx.Session(&gorm.Session{NewDB: true, PrepareStmt: true}).Create(&ledger{d.domain, "f"}).Error, nil)
					if tx.Connection(func(other *gorm.DB) error { return other.Create(&ledger{d.domain, "unfenced"}).Error }) == nil {
						d.Error("the work got a connection outside its transaction")
					}
					_, err := tx.ConnPool.ExecContext(ctx, "insert into ledger values ('"+d.domain+"', 'g')")
					d.is(err, nil)
					return result
				}), result)
			}
			d.hasCode(guard.Fenced(ctx, d.lease(3), func(_ context.Context, tx *gorm.DB) error {
				d.is(tx.Create(&ledger{d.domain, "early"}).Error, nil)
				tx.Commit()
				return nil
			}), fencepost.CodeLeftTransaction)
			d.expectLedger("a b c d e ehook f fhook g")
			// The caller's own handle still uses the pool.
			d.is(db.Exec("select 1").Error, nil)
			d.is(db.Session(&gorm.Session{PrepareStmt: true}).Exec("select 1").Error, nil)

			db.Dialector = otherDialector{db.Dialector}
			if _, err := sqlfence.Gorm(db); err == nil || !strings.Contains(err.Error(), `"sqlite"`) {
				d.Fatalf("got %v for another dialector", err)
			}
		}
	})
}
