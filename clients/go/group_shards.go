package fencepost

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// maxOpenClaims limits the open acquires. Without it, the first of many starting workers would ask for every shard.
const maxOpenClaims = 16

// A claim stands for one shard, from its acquire to its release.
type claim struct {
	stop  context.CancelFunc
	shard int
}

// failedRun has the start of a shard's last failed run, and the time until which the shard counts as failing.
type failedRun struct {
	started, until time.Time
	// backoff is the longest pause after a progress timeout, and 0 after other failures.
	backoff time.Duration
}

// shards holds a worker's shards under one member lease, and runs their work.
type shards struct {
	*worker
	// ctx ends all claims.
	ctx        context.Context
	unfinished sync.WaitGroup
	// turns has a lock for each shard, because a lost shard may come back while its earlier work is still stopping.
	turns []sync.Mutex

	mu     sync.Mutex
	target int
	// waiting and held have the claims that count towards the target, oldest first.
	waiting, held []*claim
	failures      []failedRun
}

func newShards(ctx context.Context, w *worker) *shards {
	return &shards{worker: w, ctx: ctx, turns: make([]sync.Mutex, w.Shards), failures: make([]failedRun, w.Shards)}
}

// resize sets the number of shards to hold. Open acquires are given up first, and then the newest shards.
func (s *shards) resize(target int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.target = target
	s.waiting = keepOldest(s.waiting, max(target-len(s.held), 0))
	s.held = keepOldest(s.held, target)
	s.fill()
}

// failedAt returns a time since which the work has started and failed on every shard, or zero unless all are failing.
func (s *shards) failedAt() (earliest time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.held {
		run := s.failures[c.shard]
		if time.Now().After(run.until) {
			return time.Time{}
		}
		if earliest.IsZero() || run.started.Before(earliest) {
			earliest = run.started
		}
	}
	return earliest
}

func (s *shards) isAnyFailing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.held, func(c *claim) bool { return time.Now().Before(s.failures[c.shard].until) })
}

func (s *shards) record(shard int, run failedRun) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures[shard] = run
}

// recordHang counts the progress timeout of a lease as a failure, and returns the longest pause before the next acquire.
func (s *shards) recordHang(shard int, started time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	backoff := min(max(2*s.failures[shard].backoff, times.ShardBackoff), times.MaxShardBackoff)
	if time.Since(started)-s.ProgressTimeout >= times.MaxShardBackoff {
		backoff = times.ShardBackoff
	}
	// The next run cannot prove to be healthy before its own timeout.
	failingFor := s.StopTimeout + backoff + s.ProgressTimeout + times.ShardRecovery
	s.failures[shard] = failedRun{started: started, until: time.Now().Add(failingFor), backoff: backoff}
	return backoff
}

func keepOldest(claims []*claim, count int) []*claim {
	count = min(count, len(claims))
	for _, each := range claims[count:] {
		each.stop()
	}
	return claims[:count]
}

// fill needs the mutex.
func (s *shards) fill() {
	for s.ctx.Err() == nil && len(s.waiting) < min(maxOpenClaims, s.target-len(s.held)) {
		ctx, stop := context.WithCancel(s.ctx)
		c := &claim{stop: stop}
		s.waiting = append(s.waiting, c)
		s.unfinished.Add(1)
		go s.serve(ctx, c)
	}
}

// promote counts a claim as held, unless it has been given up.
func (s *shards) promote(c *claim) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	at := slices.Index(s.waiting, c)
	if at < 0 {
		return false
	}
	s.waiting, s.held = slices.Delete(s.waiting, at, at+1), append(s.held, c)
	s.fill()
	return true
}

// replace stops counting a held claim, and opens another if the target needs it.
func (s *shards) replace(c *claim) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = slices.DeleteFunc(s.held, func(each *claim) bool { return each == c })
	s.fill()
}

// serve is the life of a claim.
func (s *shards) serve(ctx context.Context, c *claim) {
	defer s.unfinished.Done()
	defer c.stop()
	lease, shard, err := s.acquire(ctx)
	if err != nil {
		if ctx.Err() == nil {
			s.fail(err)
		}
		return
	}
	lease.setProgressTimeout(0)
	c.shard = shard
	if s.promote(c) {
		if backoff := s.hold(ctx, c, shard, lease); backoff > 0 {
			// The claim outlasts its lease, so that the shard counts as failing and is not taken again at once.
			pause(ctx, backoff)
			s.replace(c)
			return
		}
	}
	if err := lease.Release(context.Background()); errors.Is(err, ErrLost) {
		s.report(&ShardError{Shard: shard, Err: err})
	}
}

func (s *shards) acquire(ctx context.Context) (*Lease, int, error) {
	terms := s.terms(s.Shards)
	terms.ProgressTimeout = s.ProgressTimeout
	for {
		lease, err := s.client.campaign(ctx, s.shardsName(), terms, nil)
		// A campaign outlasts every rejection but slots_differ.
		if errors.Is(err, ErrNotGranted) {
			err = invalid("Group "+s.name, fmt.Sprintf(`Shards is %d, but the group was created with another number: use the `+
				`one that "fencepost semaphore list" shows, or stop all workers and run "fencepost semaphore delete %s"`,
				s.Shards, s.shardsName()))
		}
		if err != nil {
			return nil, 0, err
		}
		if _, shard := splitSlot(lease.Domain); shard < s.Shards {
			return lease, shard, nil
		}
		// A semaphore that an operator has grown has slots that are not shards. The lowest free slot is granted first,
		// so a later attempt gets a shard once one is free.
		lease.end(ErrReleased)
		pause(ctx, times.CampaignPause)
	}
}

// hold returns once the shard must go, and the work has ended or has exceeded the stop timeout. After a progress
// timeout, it returns a backoff, and the caller must replace the claim.
func (s *shards) hold(ctx context.Context, c *claim, shard int, lease *Lease) (backoff time.Duration) {
	started := time.Now()
	s.turns[shard].Lock()
	defer s.turns[shard].Unlock()
	working, unbind := bind(ctx, lease)
	defer unbind()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.runUntilSuccess(lease.workContext(working), shard, lease)
	}()
	<-working.Done()
	// Work that releases its own lease would otherwise run in a tight loop.
	if lease.Err() == ErrReleased {
		pause(ctx, times.CampaignPause)
	}
	if lease.hasHung() {
		backoff = s.recordHang(shard, started)
		s.report(&ShardError{Shard: shard, Err: lease.Err()})
	} else {
		s.replace(c)
	}
	select {
	case <-ended:
	case <-time.After(s.StopTimeout):
		s.report(&ShardError{
			Shard: shard,
			Err: fmt.Errorf("fencepost: the work still runs %v after its context ended, and its shard "+
				"is released: make the work return when the context ends, or raise StopTimeout", s.StopTimeout),
		})
	}
	return backoff
}

func (s *shards) runUntilSuccess(ctx context.Context, shard int, lease *Lease) {
	for backoff := times.ShardBackoff; ctx.Err() == nil; backoff = min(2*backoff, times.MaxShardBackoff) {
		started := time.Now()
		lease.setProgressTimeout(s.ProgressTimeout)
		err := lease.runWork(ctx, func(ctx context.Context) error { return s.work(ctx, shard, lease) })
		lease.setProgressTimeout(0)
		if err == nil && !lease.hasHung() {
			s.record(shard, failedRun{})
		}
		if err == nil && ctx.Err() == nil && lease.Err() == nil {
			s.idleWarning.Do(func() {
				slog.Warn("fencepost: the work returned before its context ended, so its shard stays with this worker and "+
					"is idle: make the work run until the context ends", "group", s.name)
			})
		}
		if !isFailure(ctx, err) {
			return
		}
		s.report(&ShardError{Shard: shard, Err: err})
		if time.Since(started) >= times.MaxShardBackoff {
			backoff = times.ShardBackoff
		}
		if ctx.Err() == nil {
			s.record(shard, failedRun{started: started, until: time.Now().Add(backoff + times.ShardRecovery)})
		}
		pause(ctx, backoff)
	}
}
