// manual.process.test.ts appends the functions of the Go client's manual to this file, which has their imports and calls them.
package main

import (
	"context"
	"database/sql"
	"errors"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/fenceposttest"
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
	left, err := sellWithPgx(ctx, pool, lease)
	if left != 998 {
		t.Fatal(left, err)
	}
	must(sellWithGorm(ctx, db, lease))
	if counts, err := resetSales(ctx, pool, lease); err != nil || counts[0] != 1 {
		t.Fatal(counts, err)
	}

	plain, err := db.DB()
	must(err)
	service := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, request *http.Request) {
		if err := serveSale(request, plain); err != nil {
			t.Error(err)
		}
	}))
	defer service.Close()
	response, err := requestSale(ctx, service.URL, lease)
	must(err)
	response.Body.Close()

	guard, err := newRedisGuard(os.Getenv("REDIS_ADDRESS"))
	must(err)
	if left, err := sellWithRedis(ctx, guard, lease); left != int64(4) {
		t.Fatal(left, err)
	}
	must(lease.Release(ctx))
	must(lead(ctx, client, plain))

	go func() {
		defer leave()
		for due := 1; due > 0; time.Sleep(50 * time.Millisecond) {
			if err := plain.QueryRow("select count(*) from invoices where not paid").Scan(&due); err != nil {
				t.Error(err)
				return
			}
		}
	}()
	plain.SetMaxOpenConns(8)
	must(bill(ctx, client, plain))
}
