package sqlfence

import (
	"context"
	"fmt"
	"reflect"
	"strings"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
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

// cannotProbe rejects a wrapper behind which the guard could end a transaction of the caller.
func cannotProbe(wrapper any, reason string) error {
	return fences.Errorf(fencepost.CodeUnsafeSetup, "sqlfence: the guard cannot tell whether a transaction is already open "+
		"behind %T, whose BeginTx %s: make the pool or the connection an embedded field of that type", wrapper, reason)
}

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
func beginBehindWrapper[Tx pgxTx[Row, Conn], Options any, Row row, Conn pgxConn[Wire], Wire pgxWire](
	ctx context.Context, wrapper pgxPool[Tx, Options], options Options,
) (none Tx, _ error) {
	probing := options
	reflect.ValueOf(&probing).Elem().FieldByName("BeginQuery").SetString(beginProbe)
	probe, err := wrapper.BeginTx(ctx, probing)
	if err != nil {
		// The wrapper may keep only the text of the driver's error. SET TRANSACTION cannot follow the probe's query.
		if strings.Contains(err.Error(), "SQLSTATE 25001") {
			return none, cannotProbe(wrapper, "sends SET TRANSACTION instead of using pgx.TxOptions")
		}
		return none, err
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
		// BeginQuery was ignored, so this is an ordinary transaction of the wrapper.
		if state == "unknown" && !endsNoOtherTransaction(probe) {
			// A rollback would let the caller's later writes commit one by one. Without one, a pool would lose the connection.
			probe.Conn().PgConn().Conn().Close()
			_ = probe.Rollback(ctx)
			return none, cannotProbe(wrapper, "ignores its options, and returned a transaction with locks or writes")
		}
		return probe, nil
	}
	if err != nil {
		return none, err
	}
	return wrapper.BeginTx(ctx, options)
}

// endsNoOtherTransaction recognises a savepoint, and the transaction of a pool, which lends only idle connections.
func endsNoOtherTransaction(tx any) bool {
	kind := fmt.Sprintf("%T", tx)
	return kind == "*pgx.dbSimulatedNestedTx" || kind == "*pgxpool.Tx"
}
