package main

// A job locks an order, reads and writes it in one transaction, and unlocks it.

import (
	"errors"

	"fencepost.invalid/fencepost"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A jobFunc locks and does the work of a job, and leaves the release to its caller.
type jobFunc func(db *pgxpool.Pool, name string) (releaseFunc, error)

// fencepost_job.go replaces fencedUpdate.
var fencedUpdate = func(*pgxpool.Pool, *fencepost.Lease) error {
	return errors.New("the client of this build has no Fenced")
}

// withJobs returns the clients of a load. With a database, their acquires also do the work of a job.
func (p *process) withJobs(load argument) (clients []recipe, err error) {
	if load.Database == "" {
		return p.clients, nil
	}
	if p.db == nil {
		p.db, err = pgxpool.New(ctx, load.Database+"&pool_max_conns=16")
	}
	for _, client := range p.clients {
		switch load.Variant {
		case "advisory":
			client.job = advisoryJob
		case "go-column":
			client.job = client.columnJob
		}
		clients = append(clients, recipe{acquire: func(name string) (releaseFunc, error) { return client.job(p.db, name) }})
	}
	return clients, err
}

func increment(tx pgx.Tx, table, name string) error {
	var total int
	if err := tx.QueryRow(ctx, "select total from "+table+" where id = $1 for update", name).Scan(&total); err != nil {
		return err
	}
	_, err := tx.Exec(ctx, "update "+table+" set total = $2 where id = $1", name, total+1)
	return err
}

// checkedUpdate is what a careful user of another lock writes by hand: the token is a column of the row.
func checkedUpdate(db *pgxpool.Pool, name string, token int64) error {
	return pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		var total int
		err := tx.QueryRow(ctx, "select total from plain_orders where id = $1 and token <= $2 for update", name, token).Scan(&total)
		if err == nil {
			_, err = tx.Exec(ctx, "update plain_orders set total = $2, token = $3 where id = $1", name, total+1, token)
		}
		return err
	})
}

func advisoryJob(db *pgxpool.Pool, name string) (releaseFunc, error) {
	return func() error { return nil }, pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "select pg_advisory_xact_lock(hashtext($1))", name); err != nil {
			return err
		}
		return increment(tx, "plain_orders", name)
	})
}
