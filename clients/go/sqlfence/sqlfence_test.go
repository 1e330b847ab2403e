package sqlfence

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
)

func TestTheRulesOfSeveralLeases(t *testing.T) {
	lease := func(domain string, ttl time.Duration) Lease {
		return fencepost.LeaseInfo{Domain: domain, Token: 1, Issuer: "fencepost:prod", Incarnation: "first", TTL: ttl}
	}
	guard := (*GuardOf[*sql.Tx])(Postgres(nil))
	all := All(lease("c", 0), All(lease("b", time.Minute), lease("a", time.Hour)))
	if r, err := guard.request(all); err != nil || r.limit != time.Minute || r.domains() != "a or b or c" {
		t.Errorf("got %v, %v", r, err)
	}
	for want, wrong := range map[string]Lease{"no lease": All[Lease](), "two leases of a": All(all, lease("a", 0))} {
		if err := guard.Fenced(t.Context(), wrong, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// oldPgx has the methods of a pgx whose options lack CommitQuery. A call of any of them panics.
type (
	oldPgxOptions struct{ IsoLevel, BeginQuery string }
	oldPgxConn    interface{ PgConn() pgxWire }
	oldPgxTx      interface{ pgxTx[row, oldPgxConn] }
	oldPgx        struct {
		pgxPool[oldPgxTx, oldPgxOptions]
	}
)

func TestAnOldPgxIsRejected(t *testing.T) {
	guard := Pgx(oldPgx{})
	lease := fencepost.LeaseInfo{Domain: "a", Token: 1, Issuer: "fencepost:prod"}
	fencedErr := guard.Fenced(t.Context(), lease, func(context.Context, oldPgxTx) error { return nil })
	_, writeErr := guard.Write(t.Context(), lease, Statement{SQL: "select 1"})
	if !errors.Is(fencedErr, errOldPgx) || !errors.Is(writeErr, errOldPgx) {
		t.Errorf("got %v and %v", fencedErr, writeErr)
	}
}
