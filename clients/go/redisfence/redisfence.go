// Package redisfence runs commands and Lua scripts under a fencing token, on Redis 7 or later and Valkey. It imports no
// driver. One script checks the fence, raises it and runs the work, so a paused holder blocks nobody.
//
// The server needs "appendonly yes", "appendfsync always", "no-appendfsync-on-rewrite no" and a maxmemory-policy other than
// "allkeys-…". A guard fails every call until it has verified these settings, unless [Guard.Cache] is set. The fences are
// the keys that start with "fencepost:fence:".
package redisfence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/internal/fences"
)

// Lease is a *[fencepost.Lease], or a [fencepost.LeaseInfo] that another process has sent.
type Lease interface{ Info() fencepost.LeaseInfo }

// All combines leases, one for each domain. All their fences pass, or none. The work may write if one lease is exclusive.
// A cluster takes only one lease, because each fence has its own hash slot. The result has no Info of its own.
func All[L Lease](leases ...L) Lease { return fences.All(leases) }

// Send sends one command, whose parts are strings. It must never send it again after a lost response. It returns an
// array as []any, a string as string or []byte, and an error reply as an error with the server's text.
type Send func(ctx context.Context, command ...any) (any, error)

// Guard fences the operations on one server or cluster. Set its fields before the first use. It is then safe for
// concurrent use. Create it once, because it notices a failover by the tokens that it remembers.
type Guard struct {
	// Cache declares that this Redis is a cache, so that lost fences are acceptable. The guard then does not verify the
	// server's settings, and a stale holder can write after an eviction or a restart.
	Cache bool
	// Primaries returns a [Send] for each primary of a cluster, through which the guard verifies their settings. A guard
	// from [NewCluster] needs it. [GoRedis] sets it.
	Primaries func(context.Context) ([]Send, error)

	send      Send
	isCluster bool
	committed fences.Memory
	verified  atomic.Bool
}

// New returns a guard for a single server and any driver. For go-redis, use [GoRedis].
func New(send Send) *Guard { return &Guard{send: send} }

// NewCluster works like [New] for a cluster, or a proxy in front of one. Every key needs the domain as its hash tag, as in
// "{orders/eu}:stock". While that hash slot moves, an operation does not start, and fails after five attempts. Set
// [Guard.Primaries] on the result.
func NewCluster(send Send) *Guard { return &Guard{send: send, isCluster: true} }

// Fenced atomically checks and raises the fence, runs the commands in order, and returns their replies. Under a shared
// lease the commands may only read.
//
// No command has run if the error is a [RejectedError] or matches [ErrMovedBack]. A [CommandError] leaves the earlier
// commands applied. An error of the connection leaves the result unknown.
func (g *Guard) Fenced(ctx context.Context, lease Lease, commands ...Command) ([]any, error) {
	arguments, err := encodeCommands(commands)
	if err != nil {
		return nil, err
	}
	value, err := g.fenced(ctx, lease, work{source: commandScript, arguments: arguments, isEmpty: len(commands) == 0})
	if err != nil {
		return nil, err
	}
	replies, _ := item(value, 0).([]any)
	if failure := item(value, 1); failure != nil {
		return nil, explained(&CommandError{Replies: replies, Message: text(failure)})
	}
	return replies, nil
}

// FencedScript works like [Guard.Fenced] for the body of a Lua function with the parameters KEYS and ARGV, and returns its
// value. The arguments have the types of a [Command]. Redis does not roll back, so do all checks before the first write.
func (g *Guard) FencedScript(ctx context.Context, lease Lease, lua string, keys []string, arguments ...any) (any, error) {
	encoded, err := encode("ARGV", arguments)
	if err != nil {
		return nil, err
	}
	return g.fenced(ctx, lease, work{source: guarded(lua), keys: keys, arguments: encoded})
}

func (g *Guard) fenced(ctx context.Context, lease Lease, w work) (any, error) {
	leases, err := fences.Sorted(lease)
	if err != nil {
		return nil, fmt.Errorf("redisfence: %w", err)
	}
	value, err := g.apply(ctx, leases, w)
	if rejected, ok := err.(*RejectedError); ok {
		fences.ReportRejection(ctx, lease, rejected.Domain, rejected.Reason)
	}
	return value, err
}

func (g *Guard) apply(ctx context.Context, leases fences.Leases, w work) (any, error) {
	for _, lease := range leases {
		if lease.Domain == "" || lease.Token < 1 || !strings.Contains(lease.Issuer, ":") {
			return nil, errors.New("redisfence: the lease needs a Domain, a positive Token and an Issuer such as fencepost:prod")
		}
	}
	if g.isCluster && len(leases) > 1 {
		return nil, errors.New("redisfence: a cluster takes one lease, because each fence has its own hash slot: keep " +
			"the keys of an operation under one domain")
	}
	if err := g.requireSafeSettings(ctx); err != nil {
		return nil, err
	}
	if leases.AllShared() {
		// A script that cannot write cannot raise a fence either.
		needsRaise := func(lease fencepost.LeaseInfo) bool { return g.committed.Reached(nil, lease) == 0 }
		if slices.ContainsFunc(leases, needsRaise) {
			if _, err := g.run(ctx, leases, work{source: commandScript, isEmpty: true}); err != nil {
				return nil, err
			}
		}
		w.source = readOnly(w.source)
	}
	value, err := g.run(ctx, leases, w)
	return value, explained(err)
}

// run follows the protocol in docs/internals/fenced.md.
func (g *Guard) run(ctx context.Context, leases fences.Leases, w work) (any, error) {
	var keys, presented []string
	reached := make([]int64, len(leases))
	for at, lease := range leases {
		token := strconv.FormatInt(lease.Token, 10)
		if reached[at] = g.committed.Reached(nil, lease); reached[at] > 0 {
			token += "/" + strconv.FormatInt(reached[at], 10)
		}
		keys = append(keys, "fencepost:fence:{"+lease.Domain+"}")
		presented = append(presented, token, lease.Issuer, lease.Incarnation)
	}
	keys = append(keys, w.keys...)
	if g.isCluster && !w.isEmpty {
		// This key never exists, so no node starts the script while the slot moves. The script could fail halfway then.
		keys = append(keys, keys[0]+":{absent}")
	}
	arguments := slices.Concat([]string{strconv.Itoa(len(leases)), keys[0]}, presented, w.arguments)
	reply, err := g.evaluate(ctx, w.source, keys, arguments)
	if err != nil {
		return nil, err
	}
	field := func(at int) string { return text(item(reply, at)) }
	found := func() int64 {
		// The script has validated the stored token.
		token, _ := strconv.ParseInt(field(2), 10, 64)
		return token
	}
	at := failedLease(reply)
	lease, fence := leases[at], keys[at]
	switch field(0) {
	case "applied":
		for _, each := range leases {
			g.committed.Remember(nil, each)
		}
		return item(reply, 2), nil
	case "refused":
		return nil, &RejectedError{Domain: lease.Domain, Token: lease.Token, Fence: found(), Reason: field(5)}
	case "moved":
		return nil, fences.MovedBack(ErrMovedBack, lease.Domain, reached[at], found())
	case "damaged":
		return nil, fences.Errorf(fencepost.CodeUnsafeSetup, "redisfence: the fence in %s is damaged (%s), so nothing was "+
			"changed: find out which client wrote to that key, then run `fencepost fence reset`", fence, field(2))
	case "prefixed":
		return nil, fences.Errorf(fencepost.CodeUnsafeSetup, "redisfence: the client writes %s for %s, but would prefix only "+
			"some keys: use a client without a prefix", field(1), fence)
	}
	return nil, fmt.Errorf("redisfence: the result is unknown, because Send returned the unexpected %T %[1]v", reply)
}

// failedLease returns the index of the lease that a reply names, or 0. Drivers differ in their type of integer.
func failedLease(reply any) int {
	number, _ := strconv.Atoi(fmt.Sprint(item(reply, 1)))
	return max(number-1, 0)
}

// item returns an element of an array reply, or nil. Redis ends an array at Lua's first nil.
func item(reply any, at int) any {
	if items, _ := reply.([]any); at < len(items) {
		return items[at]
	}
	return nil
}

// text returns a string reply, or "" for any other.
func text(reply any) string {
	if bytes, ok := reply.([]byte); ok {
		return string(bytes)
	}
	value, _ := reply.(string)
	return value
}
