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
	maxRunLimit  = time.Hour
)

type callKind int

const (
	fencedCall callKind = iota
	runCall
	openCall
)

// request holds the arguments of one transaction.
type request struct {
	kind      callKind
	leases    fences.Leases
	limit     time.Duration
	isolation sql.IsolationLevel
	// afterRaise says that the previous transaction of this attempt has raised the fence.
	afterRaise bool
	// isNew reports whether Fenced has one exclusive lease, whose token this process has not committed. That can
	// change during the wait for a connection.
	isNew func() bool
}

func (g *GuardOf[Tx]) request(kind callKind, lease Lease) (request, error) {
	leases, err := fences.Sorted(lease)
	if err != nil {
		return request{}, fmt.Errorf("sqlfence: %w", err)
	}
	incomplete := func(lease fencepost.LeaseInfo) bool {
		lacksIncarnation := lease.Incarnation == "" && kind != fencedCall
		return lease.Domain == "" || lease.Token < 1 || lease.Issuer == "" || lacksIncarnation
	}
	least, most := minLimit, maxLimit
	if kind != fencedCall {
		least, most = g.dialect.minRunLimit(), maxRunLimit
	}
	ttl := cmp.Or(shortestTTL(leases), defaultLimit)
	limit := cmp.Or(g.Limit, min(max(ttl, least), most))
	switch {
	case 0 < limit && limit < time.Millisecond:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v (a number without a unit counts "+
			"nanoseconds: write 15 * time.Second)", limit, least, most)
	case limit < least || limit > most:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v", limit, least, most)
	case g.Isolation != sql.LevelDefault && isolationNames[g.Isolation] == "":
		err = fmt.Errorf("sqlfence: Isolation is %v, but must be read committed, repeatable read or serializable", g.Isolation)
	case len(leases) > 1 && kind != fencedCall:
		err = errors.New("sqlfence: Run and Open take one lease: call Fenced for several")
	case slices.ContainsFunc(leases, incomplete):
		err = errors.New("sqlfence: the lease needs a Domain, a positive Token, an Issuer and an Incarnation")
	}
	return request{kind: kind, leases: leases, limit: limit, isolation: g.Isolation}, err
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

func (r request) readOnly() bool { return r.kind == fencedCall && r.leases.AllShared() }

func (r request) domains() string {
	names := make([]string, len(r.leases))
	for at, lease := range r.leases {
		names[at] = lease.Domain
	}
	return strings.Join(names, " or ")
}

// leasesJSON returns the JSON that the server's routines take.
func (r request) leasesJSON() string { return r.encode(false) }

// raiseJSON returns the JSON for a transaction that only raises the fence.
func (r request) raiseJSON() string { return r.encode(true) }

func (r request) encode(raise bool) string {
	items := make([]map[string]any, len(r.leases))
	for at, lease := range r.leases {
		items[at] = map[string]any{
			"domain":      lease.Domain,
			"token":       strconv.FormatInt(lease.Token, 10),
			"issuer":      lease.Issuer,
			"incarnation": lease.Incarnation,
			"shared":      lease.Shared && r.kind == fencedCall,
		}
		if raise {
			items[at]["raise"] = true
		}
	}
	// Strings and booleans cannot fail to encode.
	text, _ := json.Marshal(items)
	return string(text)
}

// connect calls take, and bounds its wait under Fenced, whose caller may itself hold the pool's last connection. The
// context of take stays live afterwards, because database/sql ties the transaction to it.
func connect[T any](ctx context.Context, r request, take func(context.Context) (T, error)) (T, error) {
	if r.kind != fencedCall {
		return take(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	wait := max(r.limit, defaultLimit)
	timer := time.AfterFunc(wait, func() {
		cancel(fmt.Errorf("sqlfence: the pool had no connection within %v: call Fenced outside other transactions, "+
			"enlarge the pool, or raise the guard's Limit", wait))
	})
	defer timer.Stop()
	taken, err := take(ctx)
	return taken, withCause(ctx, err)
}
