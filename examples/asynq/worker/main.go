// Worker is an asynq worker that applies each payment once, and only one payment of an account at a time.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"math/rand/v2"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	"fencepost.invalid/payments"
	"github.com/hibiken/asynq"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	readBalance = "select coalesce((select balance from entries where domain = $1 order by position desc limit 1), 0)"
	recordJob   = "insert into applied_jobs (domain, id) values ($1, $2) on conflict do nothing"
	addEntry    = "insert into entries (domain, payment, amount, balance) values ($1, $2, $3, $4)"
)

type worker struct {
	client *fencepost.Client
	guard  *sqlfence.GuardOf[pgx.Tx]
}

func (w worker) pay(ctx context.Context, task *asynq.Task) error {
	var payment payments.Payment
	if err := json.Unmarshal(task.Payload(), &payment); err != nil {
		return errors.Join(err, asynq.SkipRetry)
	}
	domain, err := fencepost.EncodeDomain("accounts/" + payment.Account)
	if err != nil {
		return errors.Join(err, asynq.SkipRetry)
	}
	options := fencepost.Options{TTL: 3 * time.Second, Wait: 250 * time.Millisecond}
	return w.client.WithLease(ctx, domain, options, func(ctx context.Context, lease *fencepost.Lease) error {
		return w.apply(ctx, payment, lease)
	})
}

// isFailure keeps a busy account from using up a task's retries.
func isFailure(err error) bool {
	return !errors.Is(err, fencepost.ErrNotGranted)
}

// retryDelay brings the task of a busy account back soon. Other accounts get its place meanwhile.
func retryDelay(failures int, err error, task *asynq.Task) time.Duration {
	if isFailure(err) {
		return asynq.DefaultRetryDelayFunc(failures, err, task)
	}
	return time.Second + rand.N(4*time.Second)
}

func (w worker) apply(ctx context.Context, payment payments.Payment, lease *fencepost.Lease) error {
	var balance int
	err := w.guard.Fenced(ctx, lease, func(ctx context.Context, tx pgx.Tx) error {
		return tx.QueryRow(ctx, readBalance, lease.Domain).Scan(&balance)
	})
	if err != nil {
		return err
	}
	time.Sleep(50 * time.Millisecond) // Your work. It can run twice, so it must have no effect of its own.
	return w.guard.Fenced(ctx, lease, func(ctx context.Context, tx pgx.Tx) error {
		recorded, err := tx.Exec(ctx, recordJob, lease.Domain, payment.ID)
		if err != nil {
			return err
		}
		if recorded.RowsAffected() == 0 {
			return nil // An earlier delivery has applied this payment.
		}
		_, err = tx.Exec(ctx, addEntry, lease.Domain, payment.ID, payment.Amount, balance+payment.Amount)
		return err
	})
}

func logFailure(_ context.Context, task *asynq.Task, err error) {
	if isFailure(err) {
		log.Printf("an attempt at %q failed: %v", task.Payload(), err)
	}
}

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// run works until SIGTERM or SIGINT, and then lets the running tasks end.
func run() error {
	redis, err := payments.Redis()
	if err != nil {
		return err
	}
	pool, err := pgxpool.New(context.Background(), "")
	if err != nil {
		return err
	}
	defer pool.Close()
	client, err := fencepost.NewClient(fencepost.Config{})
	if err != nil {
		return err
	}
	defer client.Close()

	handlers := asynq.NewServeMux()
	handlers.HandleFunc(payments.TaskType, worker{client: client, guard: sqlfence.Pgx(pool)}.pay)
	server := asynq.NewServer(redis, asynq.Config{
		Concurrency:              4,
		IsFailure:                isFailure,
		RetryDelayFunc:           retryDelay,
		DelayedTaskCheckInterval: time.Second,
		ErrorHandler:             asynq.ErrorHandlerFunc(logFailure),
	})
	return server.Run(handlers)
}
