package drivertest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"log"
	"strings"
	"testing"

	"fencepost.invalid/fencepost/sqlfence"
	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
)

// tenant hides its connection, and prepares each transaction with a level and a lock of its own.
type tenant struct{ conn *pgx.Conn }

func (t tenant) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	options.IsoLevel = pgx.RepeatableRead
	tx, err := t.conn.BeginTx(ctx, options)
	if err == nil {
		_, err = tx.Exec(ctx, "select pg_advisory_xact_lock(1)")
	}
	return tx, err
}

// The guard conformance suite has the transactions that a guard must reject.
func TestAWrapperWorksAfterAPlainRead(t *testing.T) {
	onEachServer(t, func(d *database) {
		if d.Driver == "mysql" {
			warnsBehindADriver(d)
			return
		}
		ctx := context.Background()
		conn, err := pgx.Connect(ctx, d.App)
		d.is(err, nil)
		defer conn.Close(ctx)
		for _, before := range []string{"begin isolation level serializable; select from ledger", "select pg_advisory_lock(2)"} {
			_, err = conn.Exec(ctx, before)
			d.is(err, nil)
			_, err = sqlfence.Pgx(tenant{conn}).Write(ctx, d.lease(1), sqlfence.Statement{
				SQL: "insert into ledger values ($1, current_setting('transaction_isolation'))", Args: []any{d.domain},
			})
			d.is(err, nil)
		}
		d.expectLedger("repeatable read repeatable read")
	})
}

// setsLevel sends a statement that cannot follow a query, and counts its failures.
type setsLevel struct {
	conn     *pgx.Conn
	failures *int
}

func (s setsLevel) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	tx, err := s.conn.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	if _, err = tx.Exec(ctx, "set transaction isolation level repeatable read"); err != nil {
		*s.failures++
		_ = tx.Rollback(ctx)
	}
	return tx, err
}

func TestAWrapperThatSetsTheLevelIsProbedOnce(t *testing.T) {
	onEachServer(t, func(d *database) {
		if d.Driver == "mysql" {
			return
		}
		ctx := context.Background()
		conn, err := pgx.Connect(ctx, d.App)
		d.is(err, nil)
		defer conn.Close(ctx)
		failures := 0
		for range 2 {
			_, err = sqlfence.Pgx(setsLevel{conn, &failures}).Write(ctx, d.lease(1), sqlfence.Statement{SQL: "select 1"})
			d.is(err, nil)
		}
		if failures > 1 {
			d.Fatalf("BeginTx failed %d times", failures)
		}
	})
}

// inUse returns connections that have an open transaction.
type inUse struct{ otherDriver }

func (i inUse) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := i.otherDriver.Connect(ctx)
	if err == nil {
		_, err = conn.(driver.ExecerContext).ExecContext(ctx, "begin", nil)
	}
	return conn, err
}

func warnsBehindADriver(d *database) {
	connector, err := mysql.MySQLDriver{}.OpenConnector(d.App)
	d.is(err, nil)
	db := sql.OpenDB(inUse{otherDriver{connector}})
	defer db.Close()
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	d.is(sqlfence.MySQL(db).Fenced(context.Background(), d.lease(1), d.write("a")), nil)
	if !strings.Contains(logged.String(), "already in use") {
		d.Fatalf("got the log %q", logged.String())
	}
}
