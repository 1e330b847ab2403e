package sqlfence

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"time"
)

// borrowedConn is a *pgx.Conn that no other goroutine gets before its release. A second release does nothing.
type borrowedConn struct {
	conn    any
	release func()
}

// borrower returns nil unless source is one of pgx's own types. A wrapper may prepare each transaction in its BeginTx,
// which the guard must then not bypass.
func borrower[Conn pgxConn[Wire], Wire pgxWire](source any) func(context.Context, request) (borrowedConn, error) {
	type pooled interface {
		Conn() Conn
		Release()
	}
	switch fmt.Sprintf("%T", source) {
	case "*pgxpool.Pool":
		return func(ctx context.Context, r request) (borrowedConn, error) {
			taken, err := connect(ctx, r, func(ctx context.Context) (pooled, error) {
				return resultOf[pooled](reflect.ValueOf(source).MethodByName("Acquire"), ctx)
			})
			if err != nil {
				return borrowedConn{}, err
			}
			return borrowedConn{conn: taken.Conn(), release: taken.Release}, nil
		}
	case "*pgxpool.Conn", "*pgx.Conn":
		return func(context.Context, request) (borrowedConn, error) {
			if inTransaction[Conn](source) {
				return borrowedConn{}, errInTransaction
			}
			if taken, ok := source.(pooled); ok {
				return borrowedConn{conn: taken.Conn(), release: func() {}}, nil
			}
			return borrowedConn{conn: source, release: func() {}}, nil
		}
	}
	return nil
}

// earlyRaise returns the statements that commit a raise, and begin another transaction of the same kind.
func earlyRaise(r request) []Statement {
	return []Statement{raiseOf(r), {SQL: commitAndChain}}
}

func raiseOf(r request) Statement {
	return Statement{SQL: startQuery, Args: []any{r.limit.Milliseconds(), r.raiseJSON()}}
}

// raiseAndStart takes one round trip.
func (b borrowedConn) raiseAndStart(ctx context.Context, r request, open *transaction) (id string, err error) {
	sent := time.Now()
	start := Statement{SQL: startQuery, Args: []any{r.limit.Milliseconds(), r.leasesJSON()}}
	_, reports, err := b.sendBatch(ctx, append(earlyRaise(r), start))
	var raise startReport
	if err == nil {
		err = json.Unmarshal(reports[0], &raise)
	}
	if err != nil {
		return "", err
	}
	report, err := open.apply(r, sent, reports[1])
	// In the simple protocol, the second wait includes the first.
	open.started = sent.Add(time.Duration(max(raise.Waited, report.Waited)) * time.Millisecond)
	return report.Transaction, err
}

// sendBatch returns the row count of each statement, and the result of each start.
func (b borrowedConn) sendBatch(ctx context.Context, statements []Statement) (counts []int64, reports [][]byte, err error) {
	send := reflect.ValueOf(b.conn).MethodByName("SendBatch")
	batch := reflect.New(send.Type().In(1).Elem())
	queue := batch.MethodByName("Queue")
	for _, statement := range statements {
		invoke(queue, statement.SQL, statement.Args)
	}
	results := invoke(send, ctx, batch.Interface())[0]
	next := results.MethodByName("Exec")
	counts = make([]int64, len(statements))
	for at := 0; at < len(statements) && err == nil; at++ {
		if text := statements[at].SQL; text == startQuery || text == startBatch {
			var report []byte
			err = invoke(results.MethodByName("QueryRow"))[0].Interface().(row).Scan(&report)
			reports = append(reports, report)
		} else {
			counts[at], err = rowCount(next)
		}
	}
	return counts, reports, cmp.Or(err, results.Interface().(interface{ Close() error }).Close())
}

func (b borrowedConn) wire() pgxWire {
	return invoke(reflect.ValueOf(b.conn).MethodByName("PgConn"))[0].Interface().(pgxWire)
}

// rollBack ends the transaction of a failed batch, or else closes the connection.
func (b borrowedConn) rollBack(ctx context.Context, limit time.Duration) {
	wire := b.wire()
	if wire.IsClosed() || wire.TxStatus() == idle {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if _, err := execPgx(ctx, b.conn, Statement{SQL: "rollback"}); err != nil {
		b.close(ctx)
	}
}

func (b borrowedConn) close(ctx context.Context) {
	_ = b.conn.(interface{ Close(context.Context) error }).Close(ctx)
}

func execPgx[Target any](ctx context.Context, target Target, statement Statement) (int64, error) {
	return rowCount(reflect.ValueOf(target).MethodByName("Exec"), ctx, statement.SQL, statement.Args)
}

func rowCount(exec reflect.Value, arguments ...any) (int64, error) {
	tag, err := resultOf[interface{ RowsAffected() int64 }](exec, arguments...)
	return tag.RowsAffected(), err
}

func resultOf[T any](method reflect.Value, arguments ...any) (T, error) {
	results := invoke(method, arguments...)
	err, _ := results[1].Interface().(error)
	return results[0].Interface().(T), err
}

// invoke calls a method whose signature has types of pgx that the type parameters of Pgx do not name.
func invoke(method reflect.Value, arguments ...any) []reflect.Value {
	values := make([]reflect.Value, len(arguments))
	for at, argument := range arguments {
		values[at] = reflect.ValueOf(argument)
	}
	if method.Type().IsVariadic() {
		return method.CallSlice(values)
	}
	return method.Call(values)
}
