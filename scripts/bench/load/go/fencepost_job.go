package main

import (
	"context"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

func init() {
	fencedUpdate = func(db *pgxpool.Pool, lease *fencepost.Lease) error {
		return sqlfence.Pgx(db).Fenced(ctx, lease, func(_ context.Context, tx pgx.Tx) error {
			return increment(tx, "orders", lease.Info().Domain)
		})
	}
}
