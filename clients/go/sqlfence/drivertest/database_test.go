// Package drivertest tests sqlfence against the servers that test/suites/clients/go/client.process.test.ts starts. It covers
// the Go-specific cases that the guard conformance suite lacks.
package drivertest

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/sqlfence"
	_ "github.com/go-sql-driver/mysql"
	_ "github.com/lib/pq"
)

// server is one item of FENCEPOST_TEST_DATABASES.
type server struct {
	Name, Driver string
	// App connects as an account with only the grants of "fence migrate --grant", and those for the table ledger.
	// Stranger connects as an account without grants.
	App, Stranger string
	// Owner connects as the superuser. Fresh does so to the database "fresh", which does not exist yet.
	Owner, Fresh string
}

// database is one test's view of a server. The test has its own domain.
type database struct {
	*testing.T
	server
	db     *sql.DB
	guard  *sqlfence.Guard
	domain string
}

func onEachServer(t *testing.T, test func(d *database)) {
	description := os.Getenv("FENCEPOST_TEST_DATABASES")
	if description == "" {
		t.Skip("needs real databases: npm test -- test/suites/clients/go")
	}
	var servers []server
	if err := json.Unmarshal([]byte(description), &servers); err != nil {
		t.Fatal(err)
	}
	t.Parallel()
	for _, each := range servers {
		t.Run(each.Name, func(t *testing.T) {
			t.Parallel()
			d := &database{T: t, server: each, domain: t.Name()}
			d.db, d.guard = d.open(each.App)
			test(d)
		})
	}
}

func (d *database) open(source string) (*sql.DB, *sqlfence.Guard) {
	db, err := sql.Open(d.Driver, source)
	d.is(err, nil)
	d.Cleanup(func() { db.Close() })
	if d.Driver == "mysql" {
		return db, sqlfence.MySQL(db)
	}
	return db, sqlfence.Postgres(db)
}

// base has 16 digits, like a real token.
const base = 1_796_000_000_000_000

// lease has a long TTL, so that a slow machine reaches no time limit.
func (d *database) lease(number int64) fencepost.LeaseInfo {
	return fencepost.LeaseInfo{Domain: d.domain, Token: base + number, Issuer: "fencepost:test", Incarnation: "first", TTL: time.Hour}
}

func (d *database) write(entry string) sqlfence.Work {
	return func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, fmt.Sprintf("insert into ledger (domain, entry) values ('%s', '%s')", d.domain, entry))
		return err
	}
}

// writeAnd writes an entry, and then calls more.
func (d *database) writeAnd(entry string, more sqlfence.Work) sqlfence.Work {
	return func(ctx context.Context, tx *sql.Tx) error {
		if err := d.write(entry)(ctx, tx); err != nil {
			return err
		}
		return more(ctx, tx)
	}
}

func (d *database) run(lease fencepost.LeaseInfo, work sqlfence.Work) error {
	return d.guard.Fenced(context.Background(), lease, work)
}

// doNothing is the work of a call that only raises the fence.
func doNothing[Tx any](context.Context, Tx) error { return nil }

func (d *database) expectLedger(want string) {
	d.Helper()
	rows, err := d.db.Query(fmt.Sprintf("select entry from ledger where domain = '%s' order by entry", d.domain))
	d.is(err, nil)
	var entries []string
	for rows.Next() {
		var entry string
		d.is(rows.Scan(&entry), nil)
		entries = append(entries, entry)
	}
	d.is(rows.Err(), nil)
	if got := strings.Join(entries, " "); got != want {
		d.Fatalf("the ledger has %q, want %q", got, want)
	}
}

func (d *database) is(err, want error) {
	d.Helper()
	if !errors.Is(err, want) {
		d.Fatalf("got %v, want %v", err, want)
	}
}

func (d *database) says(err error, message string) {
	d.Helper()
	if err == nil || !strings.Contains(err.Error(), message) {
		d.Fatalf("got %v, want %s", err, message)
	}
}

func (d *database) hasCode(err error, code string) {
	d.Helper()
	if found, ok := errors.AsType[*fencepost.GuardError](err); !ok || found.Code != code {
		d.Fatalf("got %v, want %s", err, code)
	}
}

// deadlock returns a statement that fails with the error of a deadlock.
func (d *database) deadlock() string {
	return d.pick("do $$ begin raise sqlstate '40P01'; end $$", "signal sqlstate '40001' set mysql_errno = 1213")
}

func (d *database) pick(postgres, mysql string) string {
	if d.Driver == "mysql" {
		return mysql
	}
	return postgres
}
