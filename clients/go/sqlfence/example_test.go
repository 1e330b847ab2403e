package sqlfence_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
)

var (
	ctx    context.Context
	db     *sql.DB
	client *fencepost.Client
	lease  *fencepost.Lease
)

func ExampleGuard_Fenced() {
	guard := sqlfence.Postgres(db)
	err := client.WithLease(ctx, "stock", fencepost.Options{}, func(ctx context.Context, lease *fencepost.Lease) error {
		return guard.Fenced(ctx, lease, func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, "update stock set qty = qty - 1 where sku = $1", "a")
			return err
		})
	})
	if errors.Is(err, sqlfence.ErrStale) {
		fmt.Println("a newer holder has taken over, and nothing was written")
	} else if err != nil {
		log.Fatal(err)
	}
}

// A read needs the fence too. Otherwise the previous holder could still change the value.
func ExampleFencedValue() {
	left, err := sqlfence.FencedValue(ctx, sqlfence.Postgres(db), lease, func(ctx context.Context, tx *sql.Tx) (qty int, err error) {
		err = tx.QueryRowContext(ctx, "select qty from stock where sku = $1", "a").Scan(&qty)
		return qty, err
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(left, "left")
}

func ExampleGuard_Write() {
	sell := sqlfence.Statement{SQL: "update stock set qty = qty - 1 where sku = $1 and qty > 0", Args: []any{"a"}}
	counts, err := sqlfence.Postgres(db).Write(ctx, lease, sell)
	if err != nil {
		log.Fatal(err)
	}
	if counts[0] == 0 {
		fmt.Println("sold out")
	}
}
