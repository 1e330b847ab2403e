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
func Postgres(db *sql.DB) *Guard {
	start := func(ctx context.Context, r request, isolation sql.IsolationLevel) (*transaction[*sql.Tx], row, error) {
		tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: isolation})
		if err != nil {
			return nil, nil, err
		}
		// A rollback fails only if the transaction has ended or its connection is broken, which also ends it.
		open := &transaction[*sql.Tx]{tx: tx, commit: tx.Commit, release: func() { _ = tx.Rollback() }}
		statement, arguments := enterStatement(db, r)
		return open, tx.QueryRowContext(ctx, statement, arguments...), nil
	}
	return &Guard{dialect: postgres[*sql.Tx]{start}}
}

type row interface{ Scan(into ...any) error }

type postgres[Tx any] struct {
	// start begins a transaction, and calls fencing.enter in it.
	start func(ctx context.Context, r request, isolation sql.IsolationLevel) (*transaction[Tx], row, error)
}

func (postgres[Tx]) minLimit() time.Duration { return 100 * time.Millisecond }

func (postgres[Tx]) isContention(err error) bool {
	const serializationFailure, deadlockDetected = "40001", "40P01"
	state := sqlState(err)
	return state == serializationFailure || state == deadlockDetected
}

func (p postgres[Tx]) begin(ctx context.Context, r request) (*transaction[Tx], error) {
	// The level is always explicit, because the database may have a stricter default.
	raise, err := p.enter(ctx, r, sql.LevelReadCommitted)
	if err != nil || r.isolation == sql.LevelDefault || r.isolation == sql.LevelReadCommitted {
		return raise, err
	}
	// At stricter levels the snapshot is taken before the wait for the fence, and would miss the commits of earlier
	// holders during that wait. So the raise is committed first. No earlier holder can commit after it.
	err = raise.commit()
	raise.release()
	if err != nil {
		return nil, err
	}
	return p.enter(ctx, r, r.isolation)
}

func (p postgres[Tx]) enter(ctx context.Context, r request, isolation sql.IsolationLevel) (*transaction[Tx], error) {
	open, result, err := p.start(ctx, r, isolation)
	if err != nil {
		return nil, err
	}
	var entered struct {
		Status string `json:"status"`
		Fence  int64  `json:"fence,string"`
		WorkMs int64  `json:"work_ms"`
	}
	var report []byte
	err = result.Scan(&report)
	if err == nil {
		err = json.Unmarshal(report, &entered)
	}
	if err == nil {
		err = r.rejection(entered.Status, entered.Fence)
	}
	if err != nil {
		open.release()
		const invalidSchema, undefinedFunction, insufficientPrivilege = "3F000", "42883", "42501"
		if state := sqlState(err); state == invalidSchema || state == undefinedFunction || state == insufficientPrivilege {
			err = fmt.Errorf("%w: %w", ErrNotSetUp, err)
		}
		return nil, err
	}
	open.workLimit = time.Duration(entered.WorkMs) * time.Millisecond
	return open, nil
}

// enterCall both locks the fence and sets the limits, so a client that pauses cannot hold the fence without a limit.
const enterCall = "select fencing.enter($1, $2, $3, $4, $5)::text"

func (r request) enterArguments() []any {
	return []any{r.limit.Milliseconds(), r.lease.Domain, r.lease.Token, r.lease.Issuer, r.lease.Incarnation}
}

// enterStatement returns the call of fencing.enter in the form that takes one round trip. lib/pq prepares a statement
// with parameters on every call. pgx caches statements by their text, so literals would fill its cache.
func enterStatement(db *sql.DB, r request) (statement string, arguments []any) {
	arguments = r.enterArguments()
	if fmt.Sprintf("%T", db.Driver()) != "*pq.Driver" {
		return enterCall, arguments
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
