package sqlfence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"fencepost.invalid/fencepost"
)

// Statement is one INSERT, UPDATE, DELETE, MERGE, SELECT or WITH for [Guard.Write].
type Statement struct {
	// SQL has the driver's placeholders, also under GORM. It may have a semicolon only at its end.
	SQL string
	// Args are the values of the placeholders.
	Args []any
}

// Write commits the statements in one transaction, and returns their row counts. A count of 0 does not roll back. Write
// has the guarantees and the errors of [Guard.Fenced]. A lost connection, or the end of ctx, leaves the result unknown.
//
// A guard from [Pgx] takes one round trip, once pgx has prepared the statements.
// The other guards send the statements in turn.
//
// On MySQL and MariaDB, an update counts a row that it leaves unchanged only if the DSN has clientFoundRows=true.
func (g *Guard) Write(ctx context.Context, lease Lease, statements ...Statement) ([]int64, error) {
	return (*GuardOf[*sql.Tx])(g).Write(ctx, lease, statements...)
}

// Write works like [Guard.Write].
func (g *GuardOf[Tx]) Write(ctx context.Context, lease Lease, statements ...Statement) ([]int64, error) {
	statements, err := checkStatements(statements)
	if err != nil {
		return nil, err
	}
	c, err := g.newCall(ctx, lease, nil)
	if err != nil {
		return nil, err
	}
	if counts, err := c.writeBatch(ctx, statements); err != errLeftToFenced {
		return counts, withCause(ctx, err)
	}
	return FencedValue(ctx, g, lease, func(ctx context.Context, tx Tx) (counts []int64, err error) {
		counts = make([]int64, len(statements))
		for at, statement := range statements {
			if counts[at], err = g.exec(ctx, tx, statement); err != nil {
				return nil, err
			}
		}
		return counts, nil
	})
}

// exec gives the statement of EnqueueStatement the errors of Enqueue.
func (g *GuardOf[Tx]) exec(ctx context.Context, tx Tx, statement Statement) (int64, error) {
	if strings.TrimSpace(statement.SQL) != enqueueQuery {
		return g.dialect.exec(ctx, tx, statement)
	}
	_, err := g.enqueue(ctx, tx, statement)
	return 1, err
}

// These commands cannot end a transaction block. A nested comment could hide another command, and does not match.
var command = regexp.MustCompile(`(?i)^(?:\s|--[^\n\r]*[\n\r]|/\*[^*]*[^*/]\*/)*(?:insert|update|delete|merge|select|with)\b`)

func checkStatements(given []Statement) ([]Statement, error) {
	statements := slices.Clone(given)
	for at, statement := range given {
		text := strings.TrimSuffix(strings.TrimSpace(statement.SQL), ";")
		if !command.MatchString(text) || strings.Contains(text, ";") {
			return nil, fmt.Errorf("sqlfence: statement %d must be one INSERT, UPDATE, DELETE, MERGE, SELECT or WITH, with no "+
				"semicolon inside: pass strings as Args, and use Fenced for other commands", at+1)
		}
		// pgx's simple protocol joins a batch into one string, in which a final comment would hide the next statement.
		statements[at].SQL = text + "\n"
	}
	return statements, nil
}

// docs/internals/fenced.md specifies the batch.
const (
	startBatch  = "select fencing.start_batch($1, $2)::json->>'database'"
	finishBatch = "select fencing.finish_batch()"
)

var errLeftToFenced = errors.New("sqlfence: the batch has written nothing, and Fenced must run its statements")

// expectsReady reports whether a lease may write, and each token is the highest that this process has committed.
func (c call[Tx]) expectsReady() bool {
	unused := func(lease fencepost.LeaseInfo) bool { return committedAnywhere.Reached(nil, lease) != lease.Token }
	return !c.readOnly() && !slices.ContainsFunc(c.leases, unused)
}

func (c call[Tx]) writeBatch(ctx context.Context, statements []Statement) ([]int64, error) {
	p, _ := c.dialect.(postgres[Tx])
	// A batch learns its database only after its commit, so it could not reject a nested call.
	canBatch := p.borrow != nil && !isInside(ctx, workIn{}) && (c.hasNewToken() || c.expectsReady())
	if !canBatch {
		return nil, errLeftToFenced
	}
	conn, err := p.borrow(ctx, c.request)
	if err != nil {
		return nil, err
	}
	defer conn.release()
	// Another call may have committed a token during the wait for the connection.
	isNew := c.hasNewToken()
	if !isNew && !c.expectsReady() {
		return nil, errLeftToFenced
	}
	// Asking makes the context of a lease read the clock.
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	begin := "begin"
	if level := isolationNames[c.isolation]; level != "" {
		begin += " isolation level " + level
	}
	before := []Statement{{SQL: begin}}
	if isNew {
		before = append(before, earlyRaise(c.request)...)
	}
	before = append(before, Statement{SQL: startBatch, Args: []any{c.limit.Milliseconds(), c.leasesJSON()}})
	sent := time.Now()
	after := []Statement{{SQL: finishBatch}, {SQL: "commit"}}
	counts, reports, err := conn.sendBatch(ctx, slices.Concat(before, statements, after))
	if err == nil {
		c.remember(&transaction{database: string(reports[len(reports)-1])})
		return counts[len(before):][:len(statements)], nil
	}
	late := time.Since(sent) >= c.limit.Truncate(time.Millisecond)
	conn.rollBack(ctx, c.limit)
	switch sqlState(err) {
	case fenceNotReady, serializationFailure, deadlockDetected, lockNotAvailable, invalidSchema, undefinedFunction, insufficientPrivilege,
		readOnlySQLTransaction, featureNotSupported:
		return nil, errLeftToFenced
	case queryCanceled, idleTimeout, transactionTimeout:
		if late {
			err = c.timedOut(c.limit, err)
		}
	}
	if isNew {
		p.keepRaise(ctx, c.request, conn, len(reports) > 0)
	}
	return nil, err
}

// keepRaise makes the raise of a failed batch durable. It ignores errors, because that of the batch is more useful.
func (p postgres[Tx]) keepRaise(ctx context.Context, r request, conn borrowedConn, wasSent bool) {
	// pgx closes the connection if it cannot encode a value. A pool has another one.
	if !wasSent && conn.wire().IsClosed() {
		conn.release()
		var err error
		if conn, err = p.borrow(ctx, r); err != nil {
			return
		}
		defer conn.release()
	}
	// pgx may send none of a batch in which it cannot prepare a statement, or encode its values.
	if !wasSent {
		_, _ = execPgx(ctx, conn.conn, raiseOf(r))
	}
	_, _ = execPgx(ctx, conn.conn, Statement{SQL: flushQuery})
}

func execSQL(ctx context.Context, tx *sql.Tx, statement Statement) (int64, error) {
	result, err := tx.ExecContext(ctx, statement.SQL, statement.Args...)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}
