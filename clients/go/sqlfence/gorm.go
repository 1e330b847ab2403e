package sqlfence

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"reflect"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// gormDB describes *gorm.DB by its methods, so that the module need not require GORM.
type gormDB[DB any] interface {
	Name() string
	DB() (*sql.DB, error)
	WithContext(context.Context) DB
}

// Gorm returns a guard for a *gorm.DB, whose work gets a *gorm.DB that is bound to the guarded transaction and to its
// context. Hooks, associations and nested calls of Transaction stay in that transaction. Gorm fails unless the dialector
// is that of gorm.io/driver/postgres or gorm.io/driver/mysql.
func Gorm[DB gormDB[DB]](db DB) (*GuardOf[DB], error) {
	newGuard := map[string]func(*sql.DB) *Guard{"postgres": Postgres, "mysql": MySQL}[db.Name()]
	if newGuard == nil {
		return nil, fmt.Errorf("sqlfence: GORM's dialector is %q, but must be postgres or mysql", db.Name())
	}
	pool, err := db.DB()
	if err != nil {
		return nil, fmt.Errorf("sqlfence: GORM must be opened on a *sql.DB: %w", err)
	}
	return &GuardOf[DB]{dialect: gorm[DB]{dialect: newGuard(pool).dialect, db: db, source: pool}}, nil
}

// gormTx hides the pool. GORM finds it behind a bare *sql.Tx, and tx.Connection would then write outside the fence.
type gormTx struct{ *sql.Tx }

func (*gormTx) GetDBConn() (*sql.DB, error) {
	return nil, fences.Errorf(fencepost.CodeUnsafeUse, "sqlfence: DB and Connection would leave the guarded transaction, so use tx itself")
}

// Commit fails the call, because MySQL would otherwise commit work that can still fail.
func (t *gormTx) Commit() error {
	// The guard notices the ended handle, also if the work ignores this error.
	_ = t.Rollback()
	return leftItsTransaction(sql.ErrTxDone)
}

// gormConfigTx replaces the pool in a session's Config. GORM may keep it in the statement cache that all sessions share,
// and other transactions then find their pool through it.
type gormConfigTx struct {
	*sql.Tx
	source *sql.DB
}

func (c *gormConfigTx) GetDBConn() (*sql.DB, error) { return c.source, nil }

type gorm[DB gormDB[DB]] struct {
	dialect[*sql.Tx]
	db     DB
	source *sql.DB
}

func (g gorm[DB]) begin(ctx context.Context, r request) (DB, *transaction, error) {
	// A session has its own copies of the Statement and the Config. GORM's Begin also replaces the field ConnPool.
	session := g.db.WithContext(ctx)
	if _, ok := connPool(session, "Statement").Interface().(driver.Tx); ok {
		return session, nil, errNested
	}
	tx, open, err := g.dialect.begin(ctx, r)
	if err == nil {
		connPool(session, "Statement").Set(reflect.ValueOf(&gormTx{tx}))
		connPool(session, "Config").Set(reflect.ValueOf(&gormConfigTx{Tx: tx, source: g.source}))
	}
	return session, open, err
}

func (gorm[DB]) exec(ctx context.Context, session DB, statement Statement) (int64, error) {
	return execSQL(ctx, connPool(session, "Statement").Interface().(*gormTx).Tx, statement)
}

func (gorm[DB]) queryRow(ctx context.Context, session DB, statement Statement) row {
	// A session with PrepareStmt has a wrapper around the gormTx.
	type querier interface {
		QueryRowContext(context.Context, string, ...any) *sql.Row
	}
	return connPool(session, "Statement").Interface().(querier).QueryRowContext(ctx, statement.SQL, statement.Args...)
}

func connPool(session any, owner string) reflect.Value {
	return reflect.ValueOf(session).Elem().FieldByName(owner).Elem().FieldByName("ConnPool")
}
