package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	maxAmount     = 60_000
	selectBalance = "select balance from account where id = $1"
	updateBalance = "update account set balance = $2 where id = $1"
	selectReceipt = "select amount, balance from receipt where account_id = $1 and key = $2"
	insertReceipt = "insert into receipt (account_id, key, amount, balance) values ($1, $2, $3, $4)"
)

var validKey = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

type service struct {
	pool   *pgxpool.Pool
	client *fencepost.Client
	guard  *sqlfence.GuardOf[pgx.Tx]
}

func newService(pool *pgxpool.Pool, client *fencepost.Client) *service {
	return &service{pool: pool, client: client, guard: sqlfence.Pgx(pool)}
}

func (s *service) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST /accounts/{id}/deposits", accountHandler(s.deposit))
	mux.Handle("GET /accounts/{id}", accountHandler(s.show))
	return mux
}

func (s *service) deposit(r *http.Request, id int64) (balance int64, err error) {
	ctx := r.Context()
	amount, err := amountOf(r)
	if err != nil {
		return 0, err
	}
	key := r.Header.Get("Idempotency-Key")
	if !validKey.MatchString(key) {
		return 0, errBadKey
	}

	lease, err := s.client.Acquire(ctx, fmt.Sprintf("account/%d", id), fencepost.Options{})
	if denial, ok := errors.AsType[*fencepost.NotGrantedError](err); ok && denial.Reason != "slots_differ" {
		return 0, &problem{http.StatusConflict, "The account is busy."}
	} else if failure, ok := errors.AsType[*fencepost.Error](err); ok && failure.Retryable {
		slog.Warn("no lease", "error", err)
		return 0, &problem{http.StatusServiceUnavailable, "Try again later."}
	} else if err != nil {
		return 0, err
	}
	defer lease.Release(ctx)

	var earlier *receipt
	err = s.guard.Fenced(ctx, lease, func(ctx context.Context, tx pgx.Tx) (err error) {
		if earlier, err = findReceipt(ctx, tx, id, key); err != nil {
			return err
		}
		return tx.QueryRow(ctx, selectBalance, id).Scan(&balance)
	})
	if err != nil {
		return 0, err
	}
	if earlier != nil {
		return earlier.replay(amount)
	}
	balance = review(balance, amount)
	_, err = s.guard.Write(ctx, lease,
		sqlfence.Statement{SQL: updateBalance, Args: []any{id, balance}},
		sqlfence.Statement{SQL: insertReceipt, Args: []any{id, key, amount, balance}})
	return balance, err
}

// receipt is the result of a deposit, for a retry with the same idempotency key.
type receipt struct{ amount, balance int64 }

// findReceipt returns nil if the key is new.
func findReceipt(ctx context.Context, tx pgx.Tx, id int64, key string) (*receipt, error) {
	var found receipt
	err := tx.QueryRow(ctx, selectReceipt, id, key).Scan(&found.amount, &found.balance)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	return &found, err
}

func (r *receipt) replay(amount int64) (balance int64, err error) {
	if amount != r.amount {
		return 0, errReusedKey
	}
	return r.balance, nil
}

func (s *service) show(r *http.Request, id int64) (balance int64, err error) {
	err = s.pool.QueryRow(r.Context(), selectBalance, id).Scan(&balance)
	return balance, err
}

// review stands for a slow call to another service, and returns the new balance. Each unit takes a millisecond.
func review(balance, amount int64) int64 {
	time.Sleep(time.Duration(amount) * time.Millisecond)
	return balance + amount
}

// scheduleReports returns when ctx has ended, and no report is running.
func (s *service) scheduleReports(ctx context.Context, period time.Duration) error {
	return s.client.Schedule(ctx, "jobs/report", fencepost.ScheduleOptions{Every: period, LatestOnly: true}, s.report)
}

func (s *service) report(ctx context.Context, lease *fencepost.Lease, run fencepost.Run) error {
	const insert = "insert into report (due_at, total) select $1, sum(balance) from account on conflict do nothing"
	_, err := s.guard.Write(ctx, lease, sqlfence.Statement{SQL: insert, Args: []any{run.DueAt}})
	return err
}

// problem is an error that the caller may see.
type problem struct {
	status int
	detail string
}

func (p *problem) Error() string { return p.detail }

var (
	errNoAccount = &problem{http.StatusNotFound, "There is no such account."}
	errBadKey    = &problem{http.StatusUnprocessableEntity, "The Idempotency-Key must have 1 to 64 letters, digits, hyphens or underscores."}
	errReusedKey = &problem{http.StatusUnprocessableEntity, "The Idempotency-Key was used with another amount."}
)

// accountHandler returns the balance of an account. Its response is written only afterwards, so after its release.
type accountHandler func(r *http.Request, id int64) (balance int64, err error)

func (h accountHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 32)
	if err != nil || id < 1 {
		respondWithError(w, errNoAccount)
		return
	}
	balance, err := h(r, id)
	if err != nil {
		respondWithError(w, err)
		return
	}
	respond(w, http.StatusOK, map[string]int64{"balance": balance})
}

func amountOf(r *http.Request) (int64, error) {
	var body struct{ Amount int64 }
	if err := json.NewDecoder(r.Body).Decode(&body); err != nil || body.Amount < 1 || body.Amount > maxAmount {
		return 0, &problem{http.StatusUnprocessableEntity, fmt.Sprintf("The amount must be an integer from 1 to %d.", maxAmount)}
	}
	return body.Amount, nil
}

func respondWithError(w http.ResponseWriter, err error) {
	known, isKnown := errors.AsType[*problem](err)
	if errors.Is(err, pgx.ErrNoRows) {
		known = errNoAccount
	} else if !isKnown {
		slog.Error("the request failed", "error", err)
		known = &problem{http.StatusInternalServerError, "The request failed, and may have taken effect."}
	}
	respond(w, known.status, map[string]string{"detail": known.detail})
}

func respond(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	if err := json.NewEncoder(w).Encode(body); err != nil {
		slog.Warn("the response was not sent", "error", err)
	}
}
