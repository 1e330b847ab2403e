package main

import (
	"crypto/rand"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/fenceposttest"
	"github.com/jackc/pgx/v5/pgxpool"
)

var node *fenceposttest.Cluster

func TestMain(m *testing.M) {
	var err error
	if node, err = fenceposttest.StartShared(1); err != nil {
		log.Fatal(err)
	}
	defer node.Stop()
	m.Run()
}

func newReplica(t *testing.T) *service {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return newService(pool, node.Client(t))
}

func number(t *testing.T, s *service, query string, arguments ...any) (result int64) {
	t.Helper()
	if err := s.pool.QueryRow(t.Context(), query, arguments...).Scan(&result); err != nil {
		t.Fatal(err)
	}
	return result
}

// expectDeposit deposits 10, and checks the status and the change of all balances.
func expectDeposit(t *testing.T, s *service, account string, status int, change int64) {
	t.Helper()
	const total = "select sum(balance)::bigint from account"
	before := number(t, s, total)
	response := httptest.NewRecorder()
	body := strings.NewReader(`{"amount": 10}`)
	request := httptest.NewRequest("POST", "/accounts/"+account+"/deposits", body)
	request.Header.Set("Idempotency-Key", rand.Text())
	s.routes().ServeHTTP(response, request)
	if added := number(t, s, total) - before; response.Code != status || added != change {
		t.Fatalf("got %d and a change of %d, want %d and %d", response.Code, added, status, change)
	}
}

func TestADepositIsStored(t *testing.T) {
	expectDeposit(t, newReplica(t), "1", http.StatusOK, 10)
}

func TestABusyAccountGets409(t *testing.T) {
	if _, err := node.Client(t).Acquire(t.Context(), "account/1", fencepost.Options{}); err != nil {
		t.Fatal(err)
	}
	expectDeposit(t, newReplica(t), "1", http.StatusConflict, 0)
}

func TestAnUnknownAccountGets404(t *testing.T) {
	expectDeposit(t, newReplica(t), "99", http.StatusNotFound, 0)
}

func TestARunWritesItsReport(t *testing.T) {
	s := newReplica(t)
	go s.scheduleReports(t.Context(), time.Hour)
	dueAt := node.Trigger(t, "jobs/report")
	if count := number(t, s, "select count(*) from report where due_at = $1", dueAt); count != 1 {
		t.Fatalf("got %d reports for %v", count, dueAt)
	}
}
