package sqlfence

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"strings"
	"sync"
)

const (
	// holdsAnything is true in a transaction with a write, or with a lock that a plain read does not take.
	holdsAnything = `(pg_current_xact_id_if_assigned() is not null or exists (select from pg_locks
  where pid = pg_backend_pid() and locktype in ('advisory', 'relation') and mode not in ('AccessShareLock', 'SIReadLock')))`
	// beginProbe records the state before the wrapper's own statements. The two times are equal only in the first query of
	// a transaction.
	beginProbe = `begin; select set_config('fencing.probe', case when statement_timestamp() = transaction_timestamp()
  then 'new' when ` + holdsAnything + ` then 'holds' else 'read' end, true)`
	readProbe = `select coalesce(nullif(current_setting('fencing.probe', true), ''),
  case when ` + holdsAnything + ` then 'unknown' else 'unused' end)`
)

// unprobed holds the types of the wrappers that send SET TRANSACTION, which cannot follow the probe's query. Each such
// failure may leak a connection, and a program may create a guard for each call.
var unprobed sync.Map

// hidesConnection reports whether source is neither a pool nor a connection that inTransaction can ask.
func hidesConnection[Conn pgxConn[Wire], Wire pgxWire](source any) bool {
	switch source.(type) {
	case pgxConn[Wire], interface{ Conn() Conn }:
		return false
	}
	return !reflect.ValueOf(source).MethodByName("Acquire").IsValid()
}

// beginBehindWrapper begins a transaction, unless the caller has one with locks or writes on that connection. The probe
// is a separate transaction, because its BeginQuery overrides the options that the wrapper may set.
func beginBehindWrapper[Tx pgxTx[Row, Conn], Options any, Row row, Conn any](
	ctx context.Context, wrapper pgxPool[Tx, Options], options Options,
) (none Tx, _ error) {
	kind := reflect.TypeOf(wrapper)
	if _, skip := unprobed.Load(kind); skip {
		return wrapper.BeginTx(ctx, options)
	}
	probing := options
	reflect.ValueOf(&probing).Elem().FieldByName("BeginQuery").SetString(beginProbe)
	probe, err := wrapper.BeginTx(ctx, probing)
	if err != nil {
		// The wrapper may keep only the text of the driver's error.
		if strings.Contains(err.Error(), "SQLSTATE 25001") {
			if _, warned := unprobed.LoadOrStore(kind, true); !warned {
				slog.Warn("sqlfence: the guard cannot test for an open transaction behind a wrapper that sends SET "+
					"TRANSACTION, and would end one: embed the pool in the wrapper, or use pgx.TxOptions", "wrapper", kind.String())
			}
		}
		return wrapper.BeginTx(ctx, options)
	}
	var state string
	if err := probe.QueryRow(ctx, readProbe).Scan(&state); err != nil {
		// A pool gets its connection back only at the end of the transaction.
		_ = probe.Rollback(ctx)
		return none, err
	}
	switch state {
	case "holds":
		return none, errInTransaction
	case "new":
		err = probe.Rollback(ctx)
	case "read":
		err = probe.Commit(ctx)
	default:
		// BeginQuery was ignored, so this is an ordinary transaction of the wrapper. A savepoint ends nothing.
		if state == "unknown" && fmt.Sprintf("%T", probe) != "*pgx.dbSimulatedNestedTx" {
			warnOfOpenTransaction()
		}
		return probe, nil
	}
	if err != nil {
		return none, err
	}
	return wrapper.BeginTx(ctx, options)
}
