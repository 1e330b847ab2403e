// Workers of table.ts. The arguments are the mistake, and "wrong" or "twin".
package main

import (
	"context"
	"database/sql"
	"log"
	"os"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	_ "github.com/lib/pq"
)

const update = "update ledger set balance = $2, payments = payments + 1 where id = $1"

var (
	mistake, wrong = os.Args[1], os.Args[2] == "wrong"
	guarded        = !wrong || mistake == "old-work"
	db             = must(sql.Open("postgres", "sslmode=disable"))
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func prepare(ctx context.Context, lease *fencepost.Lease, id int) (balance int, err error) {
	if guarded {
		onlyRaise := func(context.Context, *sql.Tx) error { return nil }
		if err := sqlfence.Postgres(db).Fenced(ctx, lease, onlyRaise); err != nil {
			return 0, err
		}
	}
	err = db.QueryRowContext(ctx, "select balance + 10 from ledger where id = $1", id).Scan(&balance)
	time.Sleep(500 * time.Millisecond)
	return balance, err
}

func store(ctx context.Context, lease *fencepost.Lease, id, balance int) error {
	if !guarded {
		_, err := db.ExecContext(ctx, update, id, balance)
		return err
	}
	return sqlfence.Postgres(db).Fenced(ctx, lease, func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, update, id, balance)
		return err
	})
}

func workOnShard(ctx context.Context, shard int, lease *fencepost.Lease) error {
	for {
		balance, err := prepare(ctx, lease, shard)
		if err == nil {
			err = store(ctx, lease, shard, balance)
		}
		if err != nil {
			return err
		}
	}
}

func main() {
	client := must(fencepost.NewClient(fencepost.Config{}))
	if mistake == "group" {
		log.Fatal(client.Group(context.Background(), "ledger", fencepost.GroupOptions{Shards: 6}, workOnShard))
	}
	unsaved := 0
	job := func(ctx context.Context, lease *fencepost.Lease) (err error) {
		if unsaved == 0 || !wrong || mistake != "old-work" {
			if unsaved, err = prepare(ctx, lease, 0); err != nil {
				return err
			}
		}
		if err = store(ctx, lease, 0, unsaved); err == nil {
			unsaved = 0
		}
		return err
	}
	for {
		if err := client.WithLease(context.Background(), "ledger", fencepost.Options{Wait: fencepost.Forever}, job); err != nil {
			log.Print(err)
		}
	}
}
