package sqlfence

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"reflect"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// MySQL returns a guard for the InnoDB tables of MySQL 8.0.29 or later and MariaDB 10.6 or later, with the driver
// go-sql-driver/mysql. The work must not run DDL, which commits implicitly.
func MySQL(db *sql.DB) *Guard { return &Guard{dialect: mysql{db}} }

type mysql struct{ db *sql.DB }

// The error numbers of the server.
const (
	snapshotConflict = 1020
	lockWaitTimeout  = 1205
	deadlock         = 1213
	readOnlyOption   = 1290
	// doesNotExist stands for both a missing procedure and a missing savepoint.
	doesNotExist          = 1305
	executeDenied         = 1370
	transactionInProgress = 1568
	readOnlyTransaction   = 1792
	readOnlyMode          = 1836
)

// killTimeout is short, because a server that restarts gives the same id to another connection.
const killTimeout = 5 * time.Second

func (m mysql) pool() any { return m.db }

func (mysql) isContention(err error) bool {
	number := errorNumber(err)
	return number == deadlock || number == lockWaitTimeout || number == snapshotConflict
}

func (mysql) isLockTimeout(err error) bool { return errorNumber(err) == lockWaitTimeout }

func (mysql) isForbiddenWrite(err error) bool { return errorNumber(err) == readOnlyTransaction }

func (mysql) isReadOnly(err error) bool {
	number := errorNumber(err)
	return number == readOnlyOption || number == readOnlyTransaction || number == readOnlyMode
}

func (m mysql) begin(ctx context.Context, r request) (*sql.Tx, *transaction, error) {
	conn, err := connect(ctx, r, m.db.Conn)
	if err != nil {
		return nil, nil, err
	}
	// A pool lends a connection on which somebody has sent BEGIN, and a driver such as go-txdb shares one transaction among
	// its connections. The guard's own BEGIN would commit that transaction. This statement fails in one.
	if _, err := conn.ExecContext(ctx, "set transaction read write"); err != nil {
		conn.Close()
		if errorNumber(err) == transactionInProgress {
			err = errInTransaction
		}
		return nil, nil, err
	}
	// The procedures begin and end the real transaction. This one only provides the handle for the work.
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	session := &mysqlSession{ctx: ctx, db: m.db, conn: conn, tx: tx}
	open := &transaction{commit: session.commit, release: session.release, retire: func() { session.retired = true }}
	if err := session.start(r, open); err != nil {
		session.retired = m.isReadOnly(err)
		session.release()
		switch errorNumber(err) {
		case doesNotExist:
			err = notSetUp(fencepost.CodeNotMigrated, err)
		case executeDenied:
			err = notSetUp(fencepost.CodeNotGranted, err)
		}
		return nil, nil, err
	}
	return tx, open, nil
}

// mysqlSession is a connection whose settings a procedure has changed. Only fencing_leave restores them.
type mysqlSession struct {
	ctx       context.Context
	db        *sql.DB
	conn      *sql.Conn
	tx        *sql.Tx
	committed bool
	retired   bool
	// stopKill, if set, returns false once the kill of this connection has begun.
	stopKill func() bool
}

// mysqlLiteral is safe under every SQL mode and character set, and needs no prepared statement.
func mysqlLiteral(text string) string { return fmt.Sprintf("_utf8mb4 x'%x'", text) }

func (s *mysqlSession) start(r request, open *transaction) error {
	isolation := "null"
	if r.isolation != sql.LevelDefault {
		isolation = "'" + isolationNames[r.isolation] + "'"
	}
	statement := fmt.Sprintf("call fencing_start(%d, %s, %s, false)", r.limit.Milliseconds(), mysqlLiteral(r.encode(r.isNew())), isolation)
	report, err := open.start(r, func() row { return s.tx.QueryRowContext(s.ctx, statement) })
	if err != nil {
		return err
	}
	// These servers cannot tell whether the work has committed before a deadlock.
	open.mayHaveCommitted = func(context.Context) bool { return true }
	// The server would finish a running write even without its client.
	s.stopKill = context.AfterFunc(s.ctx, func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), killTimeout)
		defer cancel()
		// The statement fails if the connection has already ended.
		_, _ = s.db.ExecContext(ctx, report.Cancel)
	})
	return nil
}

func (s *mysqlSession) commit() error {
	_, err := s.tx.ExecContext(s.ctx, "call fencing_leave(true)")
	if errorNumber(err) == doesNotExist || errors.Is(err, sql.ErrTxDone) {
		return fences.Errorf(fencepost.CodeLeftTransaction, "sqlfence: the work or an error that it ignored ended the "+
			"transaction early; the writes before a commit were fenced, and the later ones were rolled back: %w", err)
	}
	s.committed = err == nil
	return err
}

func (s *mysqlSession) release() {
	// The handle ends first. With autocommit restored, a stray statement through it would commit outside the fence.
	err := s.tx.Rollback()
	if err == nil && !s.committed {
		_, err = s.conn.ExecContext(s.ctx, "call fencing_leave(false)")
	}
	// A context that has ended may not have started its functions yet, and the kill must not be stopped then.
	killed := s.stopKill != nil && (s.ctx.Err() != nil || !s.stopKill())
	if killed || s.retired || err != nil {
		discard(s.conn)
	}
	s.conn.Close()
}

// discard closes a connection, so that no later user of the pool inherits its settings.
func discard(conn *sql.Conn) { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }

// errorNumber returns the server's number for an error, or 0. The driver's error has it in a field, without a method.
func errorNumber(err error) uint64 {
	for ; err != nil; err = errors.Unwrap(err) {
		if value := reflect.Indirect(reflect.ValueOf(err)); value.Kind() == reflect.Struct {
			if number := value.FieldByName("Number"); number.CanUint() {
				return number.Uint()
			}
		}
	}
	return 0
}

func (mysql) hasOutbox() bool { return false }

func (mysql) queryRow(ctx context.Context, tx *sql.Tx, statement Statement) row {
	return querySQL(ctx, tx, statement)
}

func (mysql) exec(ctx context.Context, tx *sql.Tx, statement Statement) (int64, error) {
	return execSQL(ctx, tx, statement)
}
