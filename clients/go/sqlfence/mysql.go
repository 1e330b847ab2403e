package sqlfence

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"time"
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
	// doesNotExist stands for both a missing procedure and a missing savepoint.
	doesNotExist  = 1305
	executeDenied = 1370
)

// minLimit leaves the work some time, because the server counts idle time in whole seconds.
func (mysql) minLimit() time.Duration { return 2 * time.Second }

func (mysql) isContention(err error) bool {
	number := errorNumber(err)
	return number == deadlock || number == lockWaitTimeout || number == snapshotConflict
}

func (m mysql) begin(ctx context.Context, r request) (*transaction[*sql.Tx], error) {
	conn, err := m.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	// The procedures begin and end the real transaction. This one only provides the handle for the work.
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		conn.Close()
		return nil, err
	}
	session := &mysqlSession{ctx: ctx, conn: conn, tx: tx}
	workLimit, err := session.enter(r)
	if err != nil {
		session.release()
		return nil, err
	}
	return &transaction[*sql.Tx]{tx, workLimit, session.commit, session.release}, nil
}

// mysqlSession is a connection whose settings fencing_enter has changed. Only fencing_leave restores them.
type mysqlSession struct {
	ctx       context.Context
	conn      *sql.Conn
	tx        *sql.Tx
	committed bool
}

func (s *mysqlSession) enter(r request) (workLimit time.Duration, err error) {
	// Strings cannot fail to encode.
	leases, _ := json.Marshal([]map[string]string{{
		"domain":      r.lease.Domain,
		"token":       strconv.FormatInt(r.lease.Token, 10),
		"issuer":      r.lease.Issuer,
		"incarnation": r.lease.Incarnation,
	}})
	// A hexadecimal literal is safe under every SQL mode and character set, and needs no prepared statement.
	statement := fmt.Sprintf("call fencing_enter(%d, '%s', _utf8mb4 x'%x')",
		r.limit.Milliseconds(), isolationNames[cmp.Or(r.isolation, sql.LevelRepeatableRead)], leases)
	var status string
	var fence, workMs sql.NullInt64
	var unused any
	err = s.tx.QueryRowContext(s.ctx, statement).Scan(&status, &unused, &fence, &unused, &unused, &unused, &workMs)
	if number := errorNumber(err); number == doesNotExist || number == executeDenied {
		return 0, fmt.Errorf("%w: %w", ErrNotSetUp, err)
	}
	if err != nil {
		return 0, err
	}
	return time.Duration(workMs.Int64) * time.Millisecond, r.rejection(status, fence.Int64)
}

func (s *mysqlSession) commit() error {
	_, err := s.tx.ExecContext(s.ctx, "call fencing_leave(true)")
	if errorNumber(err) == doesNotExist {
		return fmt.Errorf("sqlfence: a statement or an ignored error of the work ended the transaction early; "+
			"the writes before a commit were fenced, and the later ones were rolled back: %w", err)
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
	if err != nil {
		// This closes the connection, so that no later user of the pool inherits its settings.
		_ = s.conn.Raw(func(any) error { return driver.ErrBadConn })
	}
	s.conn.Close()
}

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
