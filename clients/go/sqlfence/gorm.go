package sqlfence

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"reflect"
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
	return &GuardOf[DB]{dialect: gorm[DB]{newGuard(pool).dialect, db}}, nil
}

// gormTx hides the pool. GORM finds it behind a bare *sql.Tx, and tx.Connection would then write outside the fence.
type gormTx struct{ *sql.Tx }

func (*gormTx) GetDBConn() (*sql.DB, error) {
	return nil, errors.New("sqlfence: DB and Connection would leave the guarded transaction, so use tx itself")
}

type gorm[DB gormDB[DB]] struct {
	dialect[*sql.Tx]
	db DB
}

func (g gorm[DB]) begin(ctx context.Context, r request) (*transaction[DB], error) {
	open, err := g.dialect.begin(ctx, r)
	if err != nil {
		return nil, err
	}
	// GORM's own Begin does the same: it copies the Statement, and replaces its exported field ConnPool.
	session := g.db.WithContext(ctx)
	statement := reflect.ValueOf(session).Elem().FieldByName("Statement").Elem()
	statement.FieldByName("ConnPool").Set(reflect.ValueOf(&gormTx{open.tx}))
	return &transaction[DB]{session, open.workLimit, open.commit, open.release}, nil
}
