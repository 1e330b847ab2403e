package sqlfence

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"fencepost.invalid/fencepost"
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
	lease     fencepost.LeaseInfo
	limit     time.Duration
	isolation sql.IsolationLevel
	// afterRaise says that the previous transaction of this attempt has raised the fence.
	afterRaise bool
}

func (g *GuardOf[Tx]) request(kind callKind, lease fencepost.LeaseInfo) (request, error) {
	least, most := minLimit, maxLimit
	if kind != fencedCall {
		least, most = g.dialect.minRunLimit(), maxRunLimit
	}
	limit := cmp.Or(g.Limit, min(max(cmp.Or(lease.TTL, defaultLimit), least), most))
	var err error
	switch {
	case 0 < limit && limit < time.Millisecond:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v (a number without a unit counts "+
			"nanoseconds: write 15 * time.Second)", limit, least, most)
	case limit < least || limit > most:
		err = fmt.Errorf("sqlfence: Limit is %v, but must be from %v to %v", limit, least, most)
	case g.Isolation != sql.LevelDefault && isolationNames[g.Isolation] == "":
		err = fmt.Errorf("sqlfence: Isolation is %v, but must be read committed, repeatable read or serializable", g.Isolation)
	case lease.Domain == "" || lease.Token < 1 || lease.Issuer == "" || lease.Incarnation == "" && kind != fencedCall:
		err = errors.New("sqlfence: the lease needs a Domain, a positive Token, an Issuer and an Incarnation")
	}
	return request{kind: kind, lease: lease, limit: limit, isolation: g.Isolation}, err
}

var isolationNames = map[sql.IsolationLevel]string{
	sql.LevelReadCommitted:  "read committed",
	sql.LevelRepeatableRead: "repeatable read",
	sql.LevelSerializable:   "serializable",
}

func (r request) readOnly() bool { return r.kind == fencedCall && r.lease.Shared }

// leases returns the JSON that the server's routines take.
func (r request) leases() string {
	// Strings and booleans cannot fail to encode.
	text, _ := json.Marshal([]map[string]any{{
		"domain":      r.lease.Domain,
		"token":       strconv.FormatInt(r.lease.Token, 10),
		"issuer":      r.lease.Issuer,
		"incarnation": r.lease.Incarnation,
		"shared":      r.readOnly(),
	}})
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
