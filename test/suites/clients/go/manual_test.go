// manual.full.process.test.ts appends the functions of the Go client's manual to this file, which has their imports and calls them.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"testing"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/redisfence"
	"fencepost.invalid/fencepost/sqlfence"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
)

func TestManual(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx := context.Background()
	owner, err := sql.Open("pgx", os.Getenv("OWNER_URL"))
	must(err)
	must(migrate(ctx, owner))
	client, err := fencepost.NewClient(fencepost.Config{})
	must(err)
	defer client.Close()
	must(printToken(ctx, client))
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	must(err)
	db, err := gorm.Open(postgres.Open(os.Getenv("DATABASE_URL")))
	must(err)
	lease, err := client.Acquire(ctx, "stock", fencepost.Options{})
	must(err)
	left, err := sellWithPgx(ctx, pool, lease)
	if left != 999 {
		t.Fatal(left, err)
	}
	must(sellWithGorm(ctx, db, lease))

	guard, err := newRedisGuard(os.Getenv("REDIS_ADDRESS"))
	must(err)
	if left, err := sellWithRedis(ctx, guard, lease); left != int64(4) {
		t.Fatal(left, err)
	}
}
