package fencepost

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// This file follows the workers of a group, and decides how many shards the worker holds.

func (w *worker) membersPrefix() string { return w.name + "/members/" }

func (w *worker) shardsName() string { return w.name + "/shards" }

// splitSlot returns slot 0 for a domain without one, such as the only shard of a group.
func splitSlot(domain string) (name string, slot int) {
	name, number, _ := strings.Cut(domain, "#")
	slot, _ = strconv.Atoi(number)
	return name, slot
}

// shardsOf returns the number of shards of a lease's worker, or 0 if the lease only shares a prefix with the group.
func (w *worker) shardsOf(lease *LeaseInfo) int {
	if lease == nil {
		return 0
	}
	id, hasID := lease.Metadata["member"]
	shards, _ := strconv.Atoi(lease.Metadata["shards"])
	if !hasID || shards < 1 || shards > maxSlots || strconv.Itoa(shards) != lease.Metadata["shards"] {
		return 0
	}
	name, shard := splitSlot(lease.Domain)
	if lease.Domain == w.membersPrefix()+id || name == w.shardsName() && shard < shards {
		return shards
	}
	return 0
}

// list returns the group's leases under a prefix. It retries for as long as that can help.
func (w *worker) list(ctx context.Context, prefix string) (leases []*LeaseInfo, revision int64, err error) {
	listing, err := w.client.List(ctx, prefix)
	for callError(err).Retryable {
		w.report(err)
		pause(ctx, times.CampaignPause)
		listing, err = w.client.List(ctx, prefix)
	}
	for _, domain := range listing.Domains {
		if w.shardsOf(domain.Lease) > 0 {
			leases = append(leases, domain.Lease)
		}
	}
	return leases, listing.Revision, err
}

// checkAgreement fails if a lease has another number of shards. A key would then belong to two shards at once.
func (w *worker) checkAgreement(leases []*LeaseInfo) error {
	for _, lease := range leases {
		if theirs := w.shardsOf(lease); theirs != w.Shards {
			return invalid("Group "+w.name, fmt.Sprintf("Shards is %d, but the worker %q has %d: use that number, "+
				"or stop all workers before you change it", w.Shards, lease.Holder, theirs))
		}
	}
	return nil
}

// followWorkers calls resize with the target of the worker that has this token, until ctx ends or a list fails.
func (w *worker) followWorkers(ctx context.Context, token int64, resize func(int)) error {
	workers, revision, err := w.list(ctx, w.membersPrefix())
	if err != nil {
		return err
	}
	held, _, err := w.list(ctx, w.shardsName())
	older := slices.DeleteFunc(slices.Clone(workers), func(lease *LeaseInfo) bool { return lease.Token >= token })
	if err = cmp.Or(err, w.checkAgreement(older), w.checkAgreement(held)); err != nil {
		return err
	}
	queued := 0
	if w.RebalanceDelay > 0 {
		queued = w.queued(ctx, w.shardsName())
	}
	size := sizeAtJoin(w.Shards, held, len(older), queued)
	target := &targetShards{shards: w.Shards, delay: w.RebalanceDelay, resize: resize, size: size}
	defer target.close()
	for err == nil {
		w.watchWorkers(ctx, workers, revision, func(tokens []int64) { target.update(tokens, token) })
		pause(ctx, times.CampaignPause)
		workers, revision, err = w.list(ctx, w.membersPrefix())
	}
	return err
}

// queued returns the length of a queue, or 0 if the call fails.
func (w *worker) queued(ctx context.Context, domain string) int {
	info, err := w.client.Get(ctx, domain)
	if err != nil {
		return 0
	}
	return info.QueueLength
}

// watchWorkers calls update with the workers' sorted tokens, at first and after each change. It returns when
// the watch fails. Even a denial is not final, because the watch may have outlived a rotated bearer token.
func (w *worker) watchWorkers(ctx context.Context, listed []*LeaseInfo, revision int64, update func([]int64)) {
	tokens := map[string]int64{}
	for _, lease := range listed {
		if w.shardsOf(lease) == w.Shards {
			tokens[lease.Domain] = lease.Token
		}
	}
	update(slices.Sorted(maps.Values(tokens)))
	for observation, err := range w.client.Observe(ctx, w.membersPrefix(), revision+1) {
		if err != nil && err != ErrClosed {
			w.report(err)
		}
		for _, change := range observation.Changes {
			if change.Kind == Ended {
				delete(tokens, change.Domain)
			} else if w.shardsOf(change.Lease) == w.Shards {
				tokens[change.Domain] = change.Token
			}
		}
		update(slices.Sorted(maps.Values(tokens)))
	}
}

// targetShards computes one worker's number of shards. The oldest workers keep the remainder. So a join never raises
// another worker's target and a leave never lowers one, and no shard moves between two workers that stay.
type targetShards struct {
	shards int
	delay  time.Duration
	resize func(int)

	mu sync.Mutex
	// size is the number of workers that the shards are divided by. It follows workers after the delay.
	size    int
	rank    int
	workers []int64
	timer   *time.Timer
}

// sizeAtJoin estimates the size that the older workers use from their shard leases and their queued acquires. It is 0
// if they have no leases.
func sizeAtJoin(shards int, held []*LeaseInfo, older, queued int) int {
	if len(held) == 0 {
		return 0
	}
	owners := map[string]int{}
	for _, lease := range held {
		owners[lease.Metadata["member"]]++
	}
	size := divideUp(shards*len(owners), len(held))
	if queued == 0 || older == 0 {
		return size
	}
	// The surplus workers of a deploy may own some shards already. Each adds about one target to the queue.
	surplus := divideUp(queued, min(maxOpenClaims, max(1, shards/older)))
	largest := slices.Max(slices.Collect(maps.Values(owners)))
	return min(size, max(older-surplus, divideUp(shards, largest+1)))
}

// update applies a change of the workers. The tokens are in ascending order, and lack own if that lease has ended.
func (s *targetShards) update(tokens []int64, own int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	workers := len(tokens)
	if isFirst := len(s.workers) == 0; isFirst {
		s.size = min(cmp.Or(s.size, workers), workers)
	}
	hasLeft := func(token int64) bool { return !slices.Contains(tokens, token) }
	if workers > s.size && slices.ContainsFunc(s.workers[:min(s.size, len(s.workers))], hasLeft) {
		// A deploy with a surge is making progress, so its surplus must not become the size.
		s.stopTimer()
	}
	s.rank, s.workers = slices.Index(tokens, own), tokens
	if s.delay == 0 || workers == s.size {
		s.stopTimer()
		s.size = workers
	} else if s.timer == nil {
		// No other change restarts the delay. A worker in a crash loop would otherwise postpone it for ever.
		s.startTimer()
	}
	s.apply()
}

// close ends the calls of resize. The methods below it need the mutex.
func (s *targetShards) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopTimer()
}

func (s *targetShards) startTimer() {
	var timer *time.Timer
	timer = time.AfterFunc(s.delay, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		// The timer may have been stopped while this function waited for the mutex.
		if s.timer == timer {
			s.timer, s.size = nil, len(s.workers)
			s.apply()
		}
	})
	s.timer = timer
}

func (s *targetShards) stopTimer() {
	if s.timer != nil {
		s.timer.Stop()
		s.timer = nil
	}
}

func (s *targetShards) apply() {
	switch {
	case s.rank < 0 || s.rank >= s.shards:
		s.resize(0)
	case s.rank < s.size:
		s.resize(divideUp(s.shards-s.rank, s.size))
	default:
		// An additional worker already waits for its later target, because the others' delay may end before its own.
		s.resize(divideUp(s.shards-s.rank, len(s.workers)))
	}
}

func divideUp(a, b int) int { return (a + b - 1) / b }
