package main

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"strings"

	"fencepost.invalid/fencepost/redisfence"
	"fencepost.invalid/fencepost/sqlfence"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	_ "github.com/lib/pq"
	"github.com/redis/go-redis/v9"
	"gorm.io/driver/mysql"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
)

type operation func(context.Context, command, sqlfence.Lease) (any, error)

// The test of the newest versions adds a file that replaces these with OpenTelemetry's instrumentation.
var (
	openSQL    = sql.Open
	pgxTracer  pgx.QueryTracer
	traceRedis = func(redis.UniversalClient) error { return nil }
)

func connect(address string) operation {
	switch library {
	case "pgx":
		return withPgx(address, "cache_statement")
	case "pgx/simple":
		return withPgx(address, "simple_protocol")
	case "gorm":
		return withGorm(address)
	case "lib/pq", "pgx/stdlib":
		return withSQL(openDB(address), sqlfence.Postgres)
	case "go-sql-driver":
		return withSQL(openDB(address), sqlfence.MySQL)
	case "go-redis":
		return withRedis(redis.NewClient(must(redis.ParseURL(address + "?max_retries=-1"))))
	case "go-redis cluster":
		return withRedis(redis.NewClusterClient(must(redis.ParseClusterURL(address + "?max_redirects=-1"))))
	}
	panic("unknown library " + library)
}

func openDB(address string) *sql.DB {
	if at := must(url.Parse(address)); at.Scheme == "mysql" {
		return must(openSQL("mysql", fmt.Sprintf("%s@tcp(%s)%s", at.User, at.Host, at.Path)))
	}
	if library == "lib/pq" {
		return must(openSQL("postgres", address+"?sslmode=disable"))
	}
	return must(openSQL("pgx", address+"?sslmode=disable"))
}

func errorOf[T any](_ T, err error) error { return err }

func withSQL(db *sql.DB, newGuard func(*sql.DB) *sqlfence.Guard) operation {
	return runSteps(
		func() *sqlfence.GuardOf[*sql.Tx] { return (*sqlfence.GuardOf[*sql.Tx])(newGuard(db)) },
		func(_ context.Context, statement string) (*sqlfence.GuardOf[*sql.Tx], func()) {
			tx := must(db.Begin())
			must(tx.Exec(statement))
			return (*sqlfence.GuardOf[*sql.Tx])(newGuard(db)), func() { _ = tx.Rollback() }
		},
		func(row *counter) error { return db.QueryRow(row.query()).Scan(&row.N) },
		// These statements ignore the context, so the guard must end them in another way.
		func(_ context.Context, tx *sql.Tx) handle {
			return handle{
				load:   func(row *counter) error { return tx.QueryRow(row.query()).Scan(&row.N) },
				save:   func(row *counter) error { return errorOf(tx.Exec(row.update())) },
				exec:   func(statement string) error { return errorOf(tx.Exec(statement)) },
				commit: tx.Commit,
			}
		})
}

// wrapper hides a connection from the guard.
type wrapper func(context.Context, pgx.TxOptions) (pgx.Tx, error)

func (w wrapper) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	return w(ctx, options)
}

func withPgx(address, mode string) operation {
	config := must(pgxpool.ParseConfig(address + "?sslmode=disable&pool_max_conns=32&default_query_exec_mode=" + mode))
	config.ConnConfig.Tracer = pgxTracer
	pool := must(pgxpool.NewWithConfig(context.Background(), config))
	return runSteps(
		func() *sqlfence.GuardOf[pgx.Tx] { return sqlfence.Pgx(pool) },
		func(ctx context.Context, statement string) (*sqlfence.GuardOf[pgx.Tx], func()) {
			tx := must(pool.Begin(ctx))
			must(tx.Exec(ctx, statement))
			return sqlfence.Pgx(wrapper(tx.Conn().BeginTx)), func() { _ = tx.Rollback(ctx) }
		},
		func(row *counter) error { return pool.QueryRow(context.Background(), row.query()).Scan(&row.N) },
		func(ctx context.Context, tx pgx.Tx) handle {
			return handle{
				load:   func(row *counter) error { return tx.QueryRow(ctx, row.query()).Scan(&row.N) },
				save:   func(row *counter) error { return errorOf(tx.Exec(ctx, row.update())) },
				exec:   func(statement string) error { return errorOf(tx.Exec(ctx, statement)) },
				commit: func() error { return tx.Commit(ctx) },
			}
		})
}

func withGorm(address string) operation {
	pool := openDB(address)
	dialector := postgres.New(postgres.Config{Conn: pool})
	if strings.HasPrefix(address, "mysql") {
		dialector = mysql.New(mysql.Config{Conn: pool})
	}
	db := must(gorm.Open(dialector, &gorm.Config{Logger: logger.Discard}))
	return runSteps(
		func() *sqlfence.GuardOf[*gorm.DB] { return must(sqlfence.Gorm(db)) },
		func(_ context.Context, statement string) (*sqlfence.GuardOf[*gorm.DB], func()) {
			tx := db.Begin()
			must(0, tx.Exec(statement).Error)
			return must(sqlfence.Gorm(tx)), func() { tx.Rollback() }
		},
		func(row *counter) error { return db.Take(row).Error },
		func(_ context.Context, tx *gorm.DB) handle {
			return handle{
				load:   func(row *counter) error { return tx.Take(row).Error },
				save:   func(row *counter) error { return tx.Save(row).Error },
				exec:   func(statement string) error { return tx.Exec(statement).Error },
				commit: func() error { return tx.Commit().Error },
			}
		})
}

func withRedis(client redis.UniversalClient) operation {
	must(0, traceRedis(client))
	guard := must(redisfence.GoRedis(client))
	return func(ctx context.Context, c command, lease sqlfence.Lease) (any, error) {
		if c.Script != "" {
			return guard.FencedScript(ctx, lease, c.Script, c.Keys, c.Args...)
		}
		return guard.Fenced(ctx, lease, c.Commands...)
	}
}
