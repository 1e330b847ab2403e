package sqlfence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// Postgres returns a guard for PostgreSQL 14 or later. The driver's errors need a method SQLState, which those of
// lib/pq and pgx have. Without it the guard is still safe, but repeats no transaction.
func Postgres(db *sql.DB) *Guard {
	begin := func(ctx context.Context, r request) (*postgresSession[*sql.Tx], error) {
		pooled, err := connect(ctx, r, func(ctx context.Context) (*pooledTx, error) {
			return beginPooled(ctx, db, r.isolation)
		})
		if err != nil {
			return nil, err
		}
		tx := pooled.tx
		driver := fmt.Sprintf("%T", db.Driver())
		query := func(statement string, arguments ...any) row {
			// lib/pq needs a further round trip for parameters. pgx caches queries by their text, so literals would fill its cache.
			if driver == "*pq.Driver" {
				return tx.QueryRowContext(ctx, withLiterals(statement, arguments))
			}
			return tx.QueryRowContext(ctx, statement, arguments...)
		}
		exec := func(statement string, arguments ...any) error {
			_, err := tx.ExecContext(ctx, withLiterals(statement, arguments))
			return err
		}
		session := &postgresSession[*sql.Tx]{
			tx:      tx,
			query:   query,
			exec:    exec,
			commit:  tx.Commit,
			release: pooled.release,
			retire:  func() { pooled.retired = true },
		}
		if driver == "*pq.Driver" || driver == "*stdlib.Driver" {
			session.raiseAndStart = func(r request, open *transaction) (string, error) {
				if err := exec(startQuery+"; "+commitAndChain, r.limit.Milliseconds(), r.raiseJSON()); err != nil {
					return "", err
				}
				return session.start(r, open)
			}
		}
		return session, nil
	}
	return &Guard{dialect: postgres[*sql.Tx]{source: db, beginSession: begin, execIn: execSQL, queryIn: querySQL}}
}

// withLiterals replaces up to nine parameters by their integers or strings.
func withLiterals(statement string, arguments []any) string {
	for at, argument := range arguments {
		format := "%d"
		if _, ok := argument.(string); ok {
			// Hexadecimal digits are safe under every setting and client encoding.
			format = "pg_catalog.convert_from(pg_catalog.decode('%x', 'hex'), 'UTF8')"
		}
		statement = strings.ReplaceAll(statement, fmt.Sprint("$", at+1), fmt.Sprintf(format, argument))
	}
	return statement
}

// The SQLSTATEs of the server.
const (
	featureNotSupported    = "0A000"
	readOnlySQLTransaction = "25006"
	inFailedTransaction    = "25P02"
	idleTimeout            = "25P03"
	transactionTimeout     = "25P04"
	invalidSchema          = "3F000"
	serializationFailure   = "40001"
	deadlockDetected       = "40P01"
	insufficientPrivilege  = "42501"
	undefinedFunction      = "42883"
	lockNotAvailable       = "55P03"
	queryCanceled          = "57014"
	leftTransaction        = "FT008"
	fenceNotReady          = "FT009"
)

const (
	startQuery     = "select fencing.start($1, $2)"
	commitAndChain = "commit and chain"
	flushQuery     = "select fencing.flush()"
)

// postgresSession is a library's transaction.
type postgresSession[Tx any] struct {
	tx      Tx
	query   func(statement string, arguments ...any) row
	exec    func(statement string, arguments ...any) error
	commit  func() error
	release func()
	retire  func()
	// raiseAndStart commits a raise, and then works like start. It is nil behind a wrapper, which may prepare each
	// transaction at its beginning.
	raiseAndStart func(request, *transaction) (id string, err error)
}

type postgres[Tx any] struct {
	source       any
	beginSession func(ctx context.Context, r request) (*postgresSession[Tx], error)
	execIn       func(context.Context, Tx, Statement) (int64, error)
	queryIn      func(context.Context, Tx, Statement) row
	// borrow is nil if the library cannot send a batch.
	borrow func(context.Context, request) (borrowedConn, error)
}

func (p postgres[Tx]) exec(ctx context.Context, tx Tx, statement Statement) (int64, error) {
	return p.execIn(ctx, tx, statement)
}

func (p postgres[Tx]) queryRow(ctx context.Context, tx Tx, statement Statement) row {
	return p.queryIn(ctx, tx, statement)
}

func (postgres[Tx]) hasOutbox() bool { return true }

func (p postgres[Tx]) pool() any { return p.source }

func (postgres[Tx]) isContention(err error) bool {
	state := sqlState(err)
	return state == serializationFailure || state == deadlockDetected
}

func (postgres[Tx]) isLockTimeout(err error) bool { return sqlState(err) == lockNotAvailable }

func (postgres[Tx]) isForbiddenWrite(err error) bool { return sqlState(err) == readOnlySQLTransaction }

func (p postgres[Tx]) isReadOnly(err error) bool { return p.isForbiddenWrite(err) }

func (p postgres[Tx]) begin(ctx context.Context, r request) (none Tx, _ *transaction, _ error) {
	open := &transaction{}
	session, err := p.beginSession(ctx, r)
	if err != nil {
		return none, nil, err
	}
	lock := session.start
	if r.isNew() && session.raiseAndStart != nil {
		lock = session.raiseAndStart
		open.flush = func(ctx context.Context) bool { return p.flush(ctx, r) }
	}
	id, err := lock(r, open)
	if err != nil {
		// A standby does not support the level serializable.
		if p.isReadOnly(err) || sqlState(err) == featureNotSupported {
			session.retire()
		}
		session.release()
		return none, nil, withSetupAdvice(err)
	}
	open.commit, open.release, open.retire = session.commit, session.release, session.retire
	if !open.onlyRaises {
		open.commit = func() error { return session.finish(id) }
		open.mayHaveCommitted = func(ctx context.Context) bool { return p.mayHaveCommitted(ctx, r, id) }
	}
	return session.tx, open, nil
}

// flush ignores errors, because the work's own is more useful.
func (p postgres[Tx]) flush(ctx context.Context, r request) bool {
	ctx, cancel := context.WithTimeout(ctx, defaultLimit)
	defer cancel()
	session, err := p.beginSession(ctx, r)
	if err != nil {
		return false
	}
	defer session.release()
	// A crash may have come before this connection, so the flush also checks that the raise still exists.
	lease := r.leases[0]
	err = session.query(flushQuery+" where fencing.highest($1) >= $2", lease.Domain, lease.Token).Scan(new(bool))
	return err == nil && session.commit() == nil
}

func (p postgres[Tx]) mayHaveCommitted(ctx context.Context, r request, id string) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	session, err := p.beginSession(ctx, r)
	if err != nil {
		return true
	}
	defer session.release()
	var status string
	err = session.query("select pg_catalog.pg_xact_status($1::text::xid8)", id).Scan(&status)
	return err != nil || status != "aborted"
}

// start locks the fence, and returns the id of the transaction.
func (s *postgresSession[Tx]) start(r request, open *transaction) (id string, err error) {
	report, err := open.start(r, func() row { return s.query(startQuery, r.limit.Milliseconds(), r.leasesJSON()) })
	return report.Transaction, err
}

// finish commits the transaction of start, unless the work has left it.
func (s *postgresSession[Tx]) finish(id string) error {
	switch err := s.exec("select fencing.finish($1)", id); {
	case err == nil:
		return s.commit()
	case sqlState(err) == inFailedTransaction:
		return fences.Errorf(fencepost.CodeLeftTransaction,
			"sqlfence: the work ignored an error that aborted its transaction: return every error: %w", err)
	case sqlState(err) == leftTransaction || isEndedHandle(err):
		return leftItsTransaction(err)
	default:
		return fmt.Errorf("sqlfence: the check before the commit failed, so nothing was committed (the work must close "+
			"its rows): %w", err)
	}
}

// isEndedHandle recognises the errors of database/sql and pgx after a call of Commit or Rollback.
func isEndedHandle(err error) bool {
	return errors.Is(err, sql.ErrTxDone) || err.Error() == "tx is closed"
}

func withSetupAdvice(err error) error {
	switch sqlState(err) {
	case invalidSchema, undefinedFunction:
		return notSetUp(fencepost.CodeNotMigrated, err)
	case insufficientPrivilege:
		return notSetUp(fencepost.CodeNotGranted, err)
	}
	return err
}

func sqlState(err error) string {
	type stateError interface {
		error
		SQLState() string
	}
	if coded, ok := errors.AsType[stateError](err); ok {
		return coded.SQLState()
	}
	return ""
}
