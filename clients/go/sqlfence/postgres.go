package sqlfence

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// Postgres returns a guard for PostgreSQL 14 or later. The driver's errors need a method SQLState, which those of
// lib/pq and pgx have. Without it the guard is still safe, but repeats no transaction.
func Postgres(db *sql.DB) *Guard { return &Guard{db: db, dialect: postgres{}} }

type postgres struct{}

func (postgres) minLimit() time.Duration { return 100 * time.Millisecond }

func (postgres) isContention(err error) bool {
	const serializationFailure, deadlockDetected = "40001", "40P01"
	state := sqlState(err)
	return state == serializationFailure || state == deadlockDetected
}

func (p postgres) begin(ctx context.Context, db *sql.DB, r request) (*transaction, error) {
	// The level is always explicit, because the database may have a stricter default.
	raise, err := p.enter(ctx, db, r, sql.LevelReadCommitted)
	if err != nil || r.isolation == sql.LevelDefault || r.isolation == sql.LevelReadCommitted {
		return raise, err
	}
	// At stricter levels the snapshot is taken before the wait for the fence, and would miss the commits of earlier
	// holders during that wait. So the raise is committed first. No earlier holder can commit after it.
	if err := raise.commit(); err != nil {
		return nil, err
	}
	return p.enter(ctx, db, r, r.isolation)
}

func (postgres) enter(ctx context.Context, db *sql.DB, r request, isolation sql.IsolationLevel) (*transaction, error) {
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: isolation})
	if err != nil {
		return nil, err
	}
	// A rollback fails only if the transaction has ended or its connection is broken, which also ends it.
	release := func() { _ = tx.Rollback() }
	var entered struct {
		Status string `json:"status"`
		Fence  int64  `json:"fence,string"`
		WorkMs int64  `json:"work_ms"`
	}
	var report []byte
	// One statement locks the fence and sets the limits, so a client that pauses cannot hold the fence without a limit.
	statement, arguments := enterStatement(db, r)
	err = tx.QueryRowContext(ctx, statement, arguments...).Scan(&report)
	if err == nil {
		err = json.Unmarshal(report, &entered)
	}
	if err == nil {
		err = r.rejection(entered.Status, entered.Fence)
	}
	if err != nil {
		release()
		const invalidSchema, undefinedFunction, insufficientPrivilege = "3F000", "42883", "42501"
		if state := sqlState(err); state == invalidSchema || state == undefinedFunction || state == insufficientPrivilege {
			err = fmt.Errorf("%w: %w", ErrNotSetUp, err)
		}
		return nil, err
	}
	return &transaction{tx, time.Duration(entered.WorkMs) * time.Millisecond, tx.Commit, release}, nil
}

// enterStatement returns the call of fencing.enter in the form that takes one round trip. lib/pq prepares a statement
// with parameters on every call. pgx caches statements by their text, so literals would fill its cache.
func enterStatement(db *sql.DB, r request) (statement string, arguments []any) {
	arguments = []any{r.limit.Milliseconds(), r.lease.Domain, r.lease.Token, r.lease.Issuer, r.lease.Incarnation}
	if fmt.Sprintf("%T", db.Driver()) != "*pq.Driver" {
		return "select fencing.enter($1, $2, $3, $4, $5)::text", arguments
	}
	// Hexadecimal digits are safe under every setting and client encoding.
	const text = "pg_catalog.convert_from(pg_catalog.decode('%x', 'hex'), 'UTF8')"
	return fmt.Sprintf("select fencing.enter(%d, "+text+", %d, "+text+", "+text+")::text", arguments...), nil
}

func sqlState(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}
