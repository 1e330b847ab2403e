package drivertest

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/redisfence"
	"fencepost.invalid/fencepost/sqlfence"
	"github.com/redis/go-redis/v9"
	"gorm.io/gorm"
)

func TestFencedInsideATransactionFailsAndKeepsItsWrites(t *testing.T) {
	onEachServer(t, func(d *database) {
		d.db.SetMaxOpenConns(1)
		background, short := context.Background(), d.lease(1)
		short.TTL = time.Second
		var ended context.Context
		d.is(d.guard.Fenced(background, d.lease(1), d.writeAnd("a", func(ctx context.Context, _ *sql.Tx) error {
			ended = ctx
			d.says(d.guard.Fenced(ctx, short, d.write("nested")), "already in a transaction")
			_, otherPool := d.open(d.App)
			d.hasCode(otherPool.Fenced(ctx, d.lease(1), d.write("other")), fencepost.CodeUnsafeUse)
			d.says(d.guard.Fenced(background, short, d.write("hidden")), "no connection within 3s")
			return nil
		})), nil)
		d.is(d.guard.Fenced(context.WithoutCancel(ended), d.lease(1), d.write("b")), nil)

		d.is(d.openGorm(false).Transaction(func(tx *gorm.DB) error {
			guard, err := sqlfence.Gorm(tx)
			d.is(err, nil)
			d.says(guard.Fenced(background, short, nil), "already in a transaction")
			return nil
		}), nil)
		d.expectLedger("a b")
	})
}

func TestFencedNeverCommitsATransactionThatWasLeftInThePool(t *testing.T) {
	onEachServer(t, func(d *database) {
		db, guard := d.open(d.App)
		db.SetMaxOpenConns(1)
		for _, statement := range []string{"begin", "insert into ledger values ('" + d.domain + "', 'left')"} {
			_, err := db.Exec(statement)
			d.is(err, nil)
		}
		// PostgreSQL's drivers close such a connection themselves.
		if err := guard.Fenced(context.Background(), d.lease(1), doNothing); d.Driver == "mysql" {
			d.hasCode(err, fencepost.CodeUnsafeUse)
		}
		d.expectLedger("")
	})
}

func TestFencedKeepsTheIsolationOfItsConnection(t *testing.T) {
	onEachServer(t, func(d *database) {
		db, guard := d.open(d.App)
		db.SetMaxOpenConns(1)
		// Neither level is its server's default.
		_, err := db.Exec(d.pick("set default_transaction_isolation = 'repeatable read'", "set session transaction isolation level read committed"))
		d.is(err, nil)
		query := "select count(*) from ledger where domain = '" + d.domain + "'"
		count, err := sqlfence.FencedValue(context.Background(), guard, d.lease(1), func(_ context.Context, tx *sql.Tx) (count string, err error) {
			d.is(tx.QueryRow(query).Scan(&count), nil)
			d.is(d.run(d.lease(1), d.write("a")), nil)
			err = tx.QueryRow(query).Scan(&count)
			return count, err
		})
		if count != d.pick("0", "1") {
			d.Fatalf("got %q, %v", count, err)
		}
	})
}

func TestALossEndsALongWrite(t *testing.T) {
	onEachServer(t, func(d *database) {
		ctx, lose := context.WithCancelCause(context.Background())
		defer lose(nil)
		d.is(d.guard.Fenced(ctx, d.lease(1), func(ctx context.Context, tx *sql.Tx) error {
			// The statement usually runs by then. The test also passes if it starts later.
			time.AfterFunc(300*time.Millisecond, func() { lose(fencepost.ErrLost) })
			_, err := tx.ExecContext(ctx, "insert into ledger select '"+d.domain+"', "+d.pick("pg_sleep(600)", "benchmark(1e11, 1 + 1)"))
			return err
		}), fencepost.ErrLost)
		d.is(d.guard.Fenced(context.Background(), d.lease(2), d.write("a")), nil)
		d.expectLedger("a")
	})
}

func TestConcurrentMigrationsTakeTurns(t *testing.T) {
	onEachServer(t, func(d *database) {
		owner, _ := d.open(d.Owner)
		_, err := owner.Exec("create database fresh")
		d.is(err, nil)
		fresh, _ := d.open(d.Fresh)
		results := make(chan error, 3)
		for range cap(results) {
			go func() {
				results <- sqlfence.Migrate(context.Background(), fresh, sqlfence.Migration{Grant: d.pick("app", "app@localhost")})
			}()
		}
		for range cap(results) {
			d.is(<-results, nil)
		}
		d.says(sqlfence.Migrate(context.Background(), fresh, sqlfence.Migration{Grant: "nobody"}), "nobody")
	})
}

// These clients never connect.
func TestARedisClientThatResendsIsRejected(t *testing.T) {
	for client, message := range map[redis.UniversalClient]string{
		redis.NewClient(&redis.Options{}):                                              "MaxRetries: -1",
		redis.NewClusterClient(&redis.ClusterOptions{}):                                "MaxRedirects: -1",
		redis.NewClusterClient(&redis.ClusterOptions{MaxRedirects: -1, MaxRetries: 1}): "MaxRetries: -1",
		redis.NewRing(&redis.RingOptions{MaxRetries: -1}):                              "is a *redis.Ring",
	} {
		_, err := redisfence.GoRedis(client)
		(&database{T: t}).says(err, message)
		client.Close()
	}
}
