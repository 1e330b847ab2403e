package sqlfence

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

const (
	// defaultLimit is the minimum TTL of a cluster. It applies to a lease without a TTL.
	defaultLimit = 3 * time.Second
	minLimit     = 100 * time.Millisecond
	maxLimit     = 24 * time.Hour
)

// request holds the arguments of one transaction.
type request struct {
	leases    fences.Leases
	limit     time.Duration
	isolation sql.IsolationLevel
	// isNew reports whether Fenced has one exclusive lease, whose token this process has not committed. That can
	// change during the wait for a connection.
	isNew func() bool
}

func (g *GuardOf[Tx]) request(lease Lease) (request, error) {
	leases, err := fences.Sorted(lease)
	if err != nil {
		return request{}, fmt.Errorf("sqlfence: %w", err)
	}
	incomplete := func(lease fencepost.LeaseInfo) bool {
		return lease.Domain == "" || lease.Token < 1 || lease.Issuer == ""
	}
	ttl := cmp.Or(shortestTTL(leases), defaultLimit)
	limit := cmp.Or(g.Limit, min(max(ttl, minLimit), maxLimit))
	switch {
	case 0 < limit && limit < time.Millisecond:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v (a number without a unit counts "+
			"nanoseconds: write 15 * time.Second)", limit, minLimit, maxLimit)
	case limit < minLimit || limit > maxLimit:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v", limit, minLimit, maxLimit)
	case g.Isolation != sql.LevelDefault && isolationNames[g.Isolation] == "":
		err = fmt.Errorf("sqlfence: Isolation is %v, but must be read committed, repeatable read or serializable", g.Isolation)
	case slices.ContainsFunc(leases, incomplete):
		err = errors.New("sqlfence: the lease needs a Domain, a positive Token and an Issuer")
	}
	return request{leases: leases, limit: limit, isolation: g.Isolation}, err
}

// shortestTTL returns 0 if no lease has a TTL.
func shortestTTL(leases fences.Leases) (shortest time.Duration) {
	for _, lease := range leases {
		if lease.TTL != 0 && (shortest == 0 || lease.TTL < shortest) {
			shortest = lease.TTL
		}
	}
	return shortest
}

var isolationNames = map[sql.IsolationLevel]string{
	sql.LevelReadCommitted:  "read committed",
	sql.LevelRepeatableRead: "repeatable read",
	sql.LevelSerializable:   "serializable",
}

func (r request) readOnly() bool { return r.leases.AllShared() }

func (r request) domains() string {
	names := make([]string, len(r.leases))
	for at, lease := range r.leases {
		names[at] = lease.Domain
	}
	return strings.Join(names, " or ")
}

// leasesJSON returns the JSON that the server's routines take.
func (r request) leasesJSON() string { return r.encode(false) }

// raiseJSON returns the JSON for an early raise.
func (r request) raiseJSON() string { return r.encode(true) }

func (r request) encode(raise bool) string {
	items := make([]map[string]any, len(r.leases))
	for at, lease := range r.leases {
		items[at] = map[string]any{
			"domain":      lease.Domain,
			"token":       strconv.FormatInt(lease.Token, 10),
			"issuer":      lease.Issuer,
			"incarnation": lease.Incarnation,
			"shared":      lease.Shared,
		}
		if raise {
			items[at]["raise"] = true
		}
	}
	// Strings and booleans cannot fail to encode.
	text, _ := json.Marshal(items)
	return string(text)
}

// connect calls take, and bounds its wait, because the caller of Fenced may itself hold the pool's last connection.
// The context of take stays live afterwards, because database/sql ties the transaction to it.
func connect[T any](ctx context.Context, r request, take func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	wait := max(r.limit, defaultLimit)
	timer := time.AfterFunc(wait, func() {
		cancel(fences.Errorf(fencepost.CodeContention, "sqlfence: the pool had no connection within %v: call Fenced "+
			"outside other transactions, enlarge the pool, or raise the guard's Limit", wait))
	})
	defer timer.Stop()
	taken, err := take(ctx)
	return taken, withCause(ctx, err)
}
