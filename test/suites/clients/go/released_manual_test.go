// manual.full.process.test.ts appends the functions of the manual of 0.3.0 to this file, which has their imports and calls them.
package main

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/fenceposttest"
	"fencepost.invalid/fencepost/sqlfence"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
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
	ctx, leave := context.WithCancel(context.Background())
	defer leave()
	client, err := fencepost.NewClient(fencepost.Config{})
	must(err)
	defer client.Close()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	must(err)
	db, err := gorm.Open(postgres.Open(os.Getenv("DATABASE_URL")))
	must(err)
	lease, err := client.Acquire(ctx, "stock", fencepost.Options{})
	must(err)
	must(sellWithPgx(ctx, pool, lease))
	must(sellWithGorm(ctx, db, lease))

	var running atomic.Int64
	must(bill(ctx, client, func(ctx context.Context, _ int, _ *fencepost.Lease) error {
		if running.Add(1) == 64 {
			leave()
		}
		<-ctx.Done()
		return nil
	}))
}
