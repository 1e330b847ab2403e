package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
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
)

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

	lease, err := s.client.Acquire(ctx, fmt.Sprintf("account/%d", id), fencepost.Options{})
	if errors.Is(err, fencepost.ErrNotGranted) {
		return 0, &problem{http.StatusConflict, "The account is busy."}
	} else if err != nil {
		slog.Warn("no lease", "error", err)
		return 0, &problem{http.StatusServiceUnavailable, "Try again later."}
	}
	defer lease.Release(ctx)

	err = s.guard.Fenced(ctx, lease, func(ctx context.Context, tx pgx.Tx) error {
		return tx.QueryRow(ctx, selectBalance, id).Scan(&balance)
	})
	if err != nil {
		return 0, err
	}
	balance = review(balance, amount)
	update := sqlfence.Statement{SQL: "update account set balance = $1 where id = $2", Args: []any{balance, id}}
	_, err = s.guard.Write(ctx, lease, update)
	return balance, err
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

var errNoAccount = &problem{http.StatusNotFound, "There is no such account."}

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
