// A replica of the settlement in Go's client. Its argument is the period in milliseconds.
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

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	guard := sqlfence.Postgres(must(sql.Open("postgres", "sslmode=disable")))
	settle := func(ctx context.Context, lease *fencepost.Lease, run fencepost.Run) error {
		time.Sleep(100 * time.Millisecond)
		defer time.Sleep(50 * time.Millisecond)
		return guard.Fenced(ctx, lease, func(ctx context.Context, tx *sql.Tx) error {
			result, err := tx.ExecContext(ctx, "insert into settlement values ($1) on conflict do nothing", run.DueAt)
			if err != nil || must(result.RowsAffected()) == 0 {
				return err
			}
			_, err = tx.ExecContext(ctx, "insert into payment values ($1, 'go')", run.DueAt)
			return err
		})
	}
	options := fencepost.ScheduleOptions{Every: must(time.ParseDuration(os.Args[1] + "ms")), TTL: 3 * time.Second}
	log.Fatal(must(fencepost.NewClient(fencepost.Config{})).Schedule(context.Background(), "jobs/settle", options, settle))
}
