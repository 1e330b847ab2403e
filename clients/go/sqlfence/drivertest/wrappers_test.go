package drivertest

import (
	"context"
	"testing"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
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

// prepared ignores the guard's options, and runs a statement at the beginning of each transaction.
type prepared struct {
	begin     func(context.Context) (pgx.Tx, error)
	statement string
}

func (p prepared) BeginTx(ctx context.Context, _ pgx.TxOptions) (pgx.Tx, error) {
	tx, err := p.begin(ctx)
	if err == nil {
		_, err = tx.Exec(ctx, p.statement)
	}
	return tx, err
}

// setsLevel sends a statement that cannot follow a query.
type setsLevel struct{ conn *pgx.Conn }

func (s setsLevel) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	tx, err := s.conn.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	if _, err = tx.Exec(ctx, "set transaction isolation level repeatable read"); err != nil {
		_ = tx.Rollback(ctx)
	}
	return tx, err
}

func TestAWrapperThatDefeatsTheProbeIsRejected(t *testing.T) {
	onEachServer(t, func(d *database) {
		if d.Driver == "mysql" {
			return
		}
		ctx := context.Background()
		conn, err := pgx.Connect(ctx, d.App)
		d.is(err, nil)
		defer conn.Close(ctx)
		d.hasCode(sqlfence.Pgx(setsLevel{conn}).Fenced(ctx, d.lease(1), doNothing), fencepost.CodeUnsafeSetup)

		const lock = "select pg_advisory_xact_lock(3)"
		outer, err := conn.Begin(ctx)
		d.is(err, nil)
		_, err = outer.Exec(ctx, "insert into ledger values ($1, 'outer')", d.domain)
		d.is(err, nil)
		d.hasCode(sqlfence.Pgx(prepared{conn.Begin, lock}).Fenced(ctx, d.lease(1), doNothing), fencepost.CodeUnsafeSetup)
		if outer.Commit(ctx) == nil {
			d.Fatal("the caller has not learnt that its transaction has ended")
		}
		d.expectLedger("")

		// A pool's transaction is always new.
		pool, err := pgxpool.New(ctx, d.App)
		d.is(err, nil)
		defer pool.Close()
		d.is(sqlfence.Pgx(prepared{pool.Begin, lock}).Fenced(ctx, d.lease(1), doNothing), nil)
	})
}
