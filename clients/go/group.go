package fencepost

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"
	"uuid"

	"fencepost.invalid/fencepost/internal/times"
)

// This file has a worker's life in a group, from the join to the leave. docs/internals/group-protocol.md specifies the steps.

// maxGroupBytes leaves room for "/members/" and a UUID.
const maxGroupBytes = 210

// GroupOptions configures one worker of a group.
type GroupOptions struct {
	// Shards is the number of shards, from 1 to 1000. All workers of a group must give the same number.
	Shards int
	// TTL is the [Options.TTL] of the worker's leases. A dead worker's shards run again after about this time, plus
	// RebalanceDelay.
	TTL time.Duration
	// RebalanceDelay is how long the number of workers may differ from before until the shards are divided again, up to
	// 1 h. A replacement takes the free shards at once. Give all workers the same value.
	RebalanceDelay time.Duration
	// StopTimeout is how long the work may take to return after its context has ended, up to 1 h. The default is 4 s.
	// The shard is then released although its work still runs, and OnError is called.
	StopTimeout time.Duration
	// OnError is called with each error after which the worker continues, one call at a time. An error of one shard is
	// a [ShardError]. The default logs a warning with package slog.
	OnError func(error)
	// CrashGrace is the [Options.CrashGrace] of all leases of the worker. It needs a guard, and must exceed the restart
	// time of a sidecar. Give all workers the option and the same endpoints. See docs/guides/takeover.md.
	CrashGrace time.Duration
	// ProgressTimeout is the [Options.ProgressTimeout] of each shard's lease. A timeout is a failure of that shard.
	ProgressTimeout time.Duration
}

// Group makes this call a worker of a group, which divides its shards over the workers that are alive. The name is a
// domain of up to 210 bytes.
//
// Group calls work in a new goroutine for each shard that the worker gets. The context of work ends when the shard must
// move, its lease is lost, or the worker leaves. Work that fails starts again under the same lease, after a pause that
// doubles from 0.2 s to 30 s. Work that returns nil keeps its shard, with a warning. A worker whose work keeps failing
// on all its shards gives way to healthy workers for a while. Group does not recover a panic.
//
// When ctx ends, the worker leaves, and Group returns nil once the shards are released. Otherwise it returns
// [ErrClosed] or an [Error] that no retry can overcome, such as [CodeInvalidOptions] for another number of shards.
func (c *Client) Group(
	ctx context.Context, name string, options GroupOptions, work func(ctx context.Context, shard int, lease *Lease) error,
) error {
	problems := options.problems(name)
	if work == nil {
		problems = append(problems, "work must not be nil")
	}
	if err := invalid("Group", problems...); err != nil {
		return err
	}
	options.StopTimeout = cmp.Or(options.StopTimeout, times.ShardStop)
	if options.OnError == nil {
		options.OnError = func(err error) { slog.Warn("fencepost: the worker continues", "group", name, "error", err) }
	}
	open, cancel := c.untilClosed(ctx)
	defer cancel()
	joined, fail := context.WithCancelCause(open)
	w := &worker{GroupOptions: options, client: c, name: name, id: uuid.NewV4().String(), work: work, fail: fail}
	fail(w.join(joined))
	if cause := context.Cause(joined); !errors.Is(cause, context.Cause(ctx)) {
		return cause
	}
	return nil
}

// ShardOf maps a key to a shard from 0 to shards - 1, in the same way in every Fencepost client. It fails if the key is
// not valid UTF-8, or if shards is not from 1 to 1000.
func ShardOf(key string, shards int) (int, error) {
	problems := shardsProblems(shards)
	if !utf8.ValidString(key) {
		problems = append(problems, "the key must be valid UTF-8")
	}
	if err := invalid("ShardOf", problems...); err != nil {
		return 0, err
	}
	hash := sha256.Sum256([]byte(key))
	return int(binary.BigEndian.Uint32(hash[:]) % uint32(shards)), nil
}

func (o GroupOptions) problems(name string) []string {
	problems := append(domainProblems(name, maxGroupBytes), shardsProblems(o.Shards)...)
	problems = append(problems, ttlProblems(o.TTL)...)
	problems = append(problems, takeoverProblems(o.CrashGrace, o.ProgressTimeout)...)
	problems = append(problems, rangeProblems("RebalanceDelay", o.RebalanceDelay, time.Millisecond, time.Hour)...)
	return append(problems, rangeProblems("StopTimeout", o.StopTimeout, time.Millisecond, time.Hour)...)
}

func shardsProblems(shards int) []string {
	if shards < 1 || shards > maxSlots {
		return []string{fmt.Sprintf("the number of shards is %d, but must be from 1 to %d", shards, maxSlots)}
	}
	return nil
}

// worker is one call of [Client.Group].
type worker struct {
	GroupOptions
	client   *Client
	name, id string
	work     func(context.Context, int, *Lease) error
	// fail makes the worker leave, and Group return the error. It has no effect on a worker that is already leaving.
	fail        context.CancelCauseFunc
	reporting   sync.Mutex
	idleWarning sync.Once
}

// period is the unit of time for roll calls and rests.
func (w *worker) period() time.Duration {
	return min(cmp.Or(w.TTL, times.DefaultTTL), times.MaxGroupPeriod)
}

func (w *worker) report(err error) {
	w.reporting.Lock()
	defer w.reporting.Unlock()
	w.OnError(err)
}

// terms returns the options of the worker's leases.
func (w *worker) terms(slots int) Options {
	labels := map[string]string{"member": w.id, "shards": strconv.Itoa(w.Shards)}
	return Options{TTL: w.TTL, CrashGrace: w.CrashGrace, Slots: slots, Metadata: labels, OnRetry: w.report}
}

// acquireOptional acquires a lease that the group can do without, so no retry competes with others for a full quota.
func (w *worker) acquireOptional(ctx context.Context, domain string) (*Lease, error) {
	return (&acquisition{Client: w.client, domain: domain, options: w.terms(1), yieldsToQuota: true}).acquire(ctx)
}

// join holds a member lease until ctx ends. After a loss or a rest, the worker joins again as the youngest worker.
func (w *worker) join(ctx context.Context) error {
	// A misconfigured worker must not join even briefly, because a correct one that starts meanwhile would give way to it.
	workers, _, err := w.list(ctx, w.membersPrefix())
	if err = cmp.Or(err, w.checkAgreement(workers)); err != nil {
		return err
	}
	w.callRoll(ctx, workers)
	attended := make(chan struct{})
	go func() {
		defer close(attended)
		w.attend(ctx)
	}()
	health := &workHealth{worker: w}
	lead := func(ctx context.Context, memberLease *Lease) error {
		w.serveInGroup(ctx, health, memberLease)
		return nil
	}
	for ctx.Err() == nil {
		if err := w.client.elect(ctx, w.membersPrefix()+w.id, w.terms(1), lead); err != nil {
			w.fail(err)
		} else if ctx.Err() == nil {
			health.rest(ctx)
		}
	}
	<-attended
	return nil
}

// serveInGroup holds the worker's target number of shards until ctx ends or the worker gives way.
func (w *worker) serveInGroup(ctx context.Context, health *workHealth, memberLease *Lease) {
	ctx, leave := context.WithCancel(ctx)
	shards := newShards(ctx, w)
	shards.unfinished.Go(func() {
		defer leave()
		health.watch(ctx, shards)
	})
	if err := w.followWorkers(ctx, memberLease.Token, shards.resize); ctx.Err() == nil {
		w.fail(err)
	}
	// The member lease ends while the work stops. The others then already wait when each shard is released.
	memberLease.end(ErrReleased)
	shards.unfinished.Wait()
}
