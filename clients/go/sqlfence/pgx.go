package sqlfence

import (
	"context"
	"fmt"
	"net"
	"reflect"
	"sync"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// These types describe pgx by its methods, so that the module need not require it.
type (
	pgxPool[Tx, Options any] interface {
		BeginTx(context.Context, Options) (Tx, error)
	}
	pgxTx[Row, Conn any] interface {
		QueryRow(context.Context, string, ...any) Row
		Commit(context.Context) error
		Rollback(context.Context) error
		Conn() Conn
	}
	pgxConn[Wire any] interface{ PgConn() Wire }
	pgxWire           interface {
		Conn() net.Conn
		IsClosed() bool
		TxStatus() byte
	}
)

// idle is PostgreSQL's status of a connection outside a transaction.
const idle = 'I'

// The option CommitQuery marks the oldest release that the guard supports.
var errOldPgx = fences.Errorf(fencepost.CodeUnsafeSetup,
	"sqlfence: the guard needs pgx 5.7.2 or later: run `go get github.com/jackc/pgx/v5@latest`")

// Pgx returns a guard for a *pgxpool.Pool or a *pgx.Conn of pgx 5.7.2 or later, whose work gets a pgx.Tx. The compiler
// infers the type parameters: sqlfence.Pgx(pool) is a *GuardOf[pgx.Tx].
//
// If the context ends or the work exceeds its time, the guard closes the connection. A pool replaces it. A guard for a
// *pgx.Conn then stays unusable, and is not safe for concurrent use. It fails while that connection is in a transaction.
//
// A wrapper should embed the pool or the connection. Otherwise the guard tests for an open transaction before each of its
// own, with a further call of BeginTx and three round trips. The guard fails if the wrapper defeats that test.
func Pgx[Tx pgxTx[Row, Conn], Options any, Row row, Conn pgxConn[Wire], Wire pgxWire](pool pgxPool[Tx, Options]) *GuardOf[Tx] {
	if _, ok := reflect.TypeFor[Options]().FieldByName("CommitQuery"); !ok {
		refuse := func(context.Context, request) (*postgresSession[Tx], error) { return nil, errOldPgx }
		return &GuardOf[Tx]{dialect: postgres[Tx]{source: new(unpooled), beginSession: refuse}}
	}
	borrow := borrower[Conn](pool)
	isPool := reflect.ValueOf(pool).MethodByName("Acquire").IsValid()
	begin := func(ctx context.Context, r request) (_ *postgresSession[Tx], err error) {
		if inTransaction[Conn](pool) {
			return nil, errInTransaction
		}
		var options Options
		fields := reflect.ValueOf(&options).Elem()
		fields.FieldByName("IsoLevel").SetString(isolationNames[r.isolation])
		from := borrowedConn{conn: pool, release: func() {}}
		if borrow != nil {
			// A pool's own transaction would give its connection away if the work committed.
			if from, err = borrow(ctx, r); err != nil {
				return nil, err
			}
		}
		tx, err := connect(ctx, r, func(ctx context.Context) (Tx, error) {
			if hidesConnection[Conn](pool) {
				return beginBehindWrapper(ctx, pool, options)
			}
			return from.conn.(pgxPool[Tx, Options]).BeginTx(ctx, options)
		})
		if err != nil {
			// A standby does not support the level serializable.
			if isPool && borrow != nil && sqlState(err) == featureNotSupported {
				from.close(ctx)
			}
			from.release()
			return nil, err
		}
		// pgx does not roll back when ctx ends, and no other goroutine may use tx. Work that ignores ctx could therefore
		// keep the fence locked. Closing the socket is safe from any goroutine.
		detach := closeWith(ctx, tx.Conn().PgConn().Conn())
		// The option CommitQuery could call fencing.finish without a round trip, but the work's own Commit would then pass.
		commit := func() error {
			detach()
			return tx.Commit(ctx)
		}
		release := func() {
			detach()
			bounded, cancel := context.WithTimeout(ctx, r.limit)
			defer cancel()
			// pgx closes the connection if the rollback fails.
			_ = tx.Rollback(bounded)
			from.release()
		}
		query := func(statement string, arguments ...any) row { return tx.QueryRow(ctx, statement, arguments...) }
		exec := func(statement string, arguments ...any) error { return query(statement, arguments...).Scan(nil) }
		retire := func() {
			// The statement shows that tx still has its connection. Work that commits can return it to the pool.
			if isPool && sqlState(exec("select 1")) == inFailedTransaction {
				tx.Conn().PgConn().Conn().Close()
			}
		}
		session := &postgresSession[Tx]{
			tx:      tx,
			query:   query,
			exec:    exec,
			commit:  commit,
			release: release,
			retire:  retire,
		}
		if borrow != nil {
			session.raiseAndStart = func(r request, open *transaction) (string, error) {
				return borrowedConn{conn: tx.Conn()}.raiseAndStart(ctx, r, open)
			}
		}
		return session, nil
	}
	queryRow := func(ctx context.Context, tx Tx, statement Statement) row {
		return tx.QueryRow(ctx, statement.SQL, statement.Args...)
	}
	var source any = new(unpooled)
	if fmt.Sprintf("%T", pool) == "*pgxpool.Pool" {
		source = pool
	}
	dialect := postgres[Tx]{
		source:       source,
		beginSession: begin,
		execIn:       execPgx[Tx],
		queryIn:      queryRow,
		borrow:       borrow,
	}
	return &GuardOf[Tx]{dialect: dialect}
}

// unpooled stands for a source of transactions that the process must not retain, such as a short-lived connection.
type unpooled byte

// inTransaction reports whether source is a *pgx.Conn or a *pgxpool.Conn that has an open transaction.
func inTransaction[Conn pgxConn[Wire], Wire pgxWire](source any) bool {
	if pooled, ok := source.(interface{ Conn() Conn }); ok {
		source = pooled.Conn()
	}
	conn, ok := source.(pgxConn[Wire])
	return ok && !conn.PgConn().IsClosed() && conn.PgConn().TxStatus() != idle
}

// closeWith closes the socket when ctx ends. Once detach has returned, the socket is closed or is safe to reuse.
func closeWith(ctx context.Context, socket net.Conn) (detach func()) {
	var once sync.Once
	stop := context.AfterFunc(ctx, func() { once.Do(func() { socket.Close() }) })
	return func() { once.Do(func() { stop() }) }
}
