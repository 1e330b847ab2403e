package drivertest

import (
	"context"
	"testing"

	"fencepost.invalid/fencepost/sqlfence"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// The guard conformance suite has the rules of a pool.
func TestOneConnectionOutlivesFailedCalls(t *testing.T) {
	onEachServer(t, func(d *database) {
		if d.Driver == "mysql" {
			return
		}
		ctx := context.Background()
		pool, err := pgxpool.New(ctx, d.App)
		d.is(err, nil)
		defer pool.Close()
		conn, err := pool.Acquire(ctx)
		d.is(err, nil)
		defer conn.Release()
		insert := func(entry any) sqlfence.Statement {
			return sqlfence.Statement{SQL: "insert into ledger values ($1, $2)", Args: []any{d.domain, entry}}
		}
		wrapper := struct{ *pgx.Conn }{conn.Conn()}
		for _, guard := range []*sqlfence.GuardOf[pgx.Tx]{sqlfence.Pgx(conn), sqlfence.Pgx(conn.Conn()), sqlfence.Pgx(wrapper)} {
			write := func(statements ...sqlfence.Statement) error {
				_, err := guard.Write(ctx, d.lease(1), statements...)
				return err
			}
			d.says(guard.Fenced(ctx, d.lease(1), func(ctx context.Context, tx pgx.Tx) error {
				_, _ = tx.Exec(ctx, "select 1 / 0")
				return nil
			}), "ignored an error")
			d.says(write(insert("failed"), sqlfence.Statement{SQL: "select 1 / 0"}), "division by zero")
			tx, err := conn.Begin(ctx)
			d.is(err, nil)
			d.says(write(insert("nested")), "already in a transaction")
			d.is(tx.Rollback(ctx), nil)
			d.is(write(insert("a")), nil)
		}
		_, err = sqlfence.Pgx(conn).Write(ctx, d.lease(1), insert("unsent"), insert(make(chan int)))
		d.says(err, "encode")
		d.expectLedger("a a a")
	})
}
