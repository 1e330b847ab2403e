package fencepost

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestTargetsFollowTheWorkersAfterTheDelay(t *testing.T) {
	// The shard leases show five owners.
	var held []*LeaseInfo
	for at := range 64 {
		held = append(held, &LeaseInfo{Metadata: map[string]string{"member": fmt.Sprint(at % 5)}})
	}
	targets := make(chan int, 1)
	s := &targetShards{shards: 64, delay: time.Hour, resize: func(count int) { targets <- count }, size: sizeAtJoin(64, held, 5, 0)}
	defer s.close()
	expect := func(rank, workers, want int) {
		t.Helper()
		var tokens []int64
		for at := range workers {
			tokens = append(tokens, int64(at))
		}
		s.update(tokens, int64(rank))
		equal(t, receive(t, targets), want)
	}
	expect(5, 6, 10)
	timer := s.timer
	expect(4, 7, 12)
	equal(t, s.timer, timer)
	expect(4, 5, 12)
	equal(t, s.timer, nil)
	expect(3, 4, 13)
	s.timer.Reset(0)
	equal(t, receive(t, targets), 16)
	expect(-1, 4, 0)
	expect(200, 201, 0)
	timer = s.timer
	s.update([]int64{1, 2, 3, 4, 5}, 1)
	equal(t, s.timer != timer, true)
	// One of the five owners of eight shards is a surplus worker.
	equal(t, sizeAtJoin(8, held[:8], 5, 1), 4)
}

// joinGroup starts a worker of the test's group. The channel has its errors. The result of leave is that of Group.
func joinGroup(
	t *testing.T, client *Client, options GroupOptions, work func(context.Context, int, *Lease) error,
) (reported chan error, leave func() error) {
	ctx, cancel := context.WithCancel(testContext(t))
	reported, result := make(chan error, 100), make(chan error, 1)
	options.OnError = func(err error) { reported <- err }
	go func() { result <- client.Group(ctx, t.Name(), options, work) }()
	return reported, func() error {
		cancel()
		return receive(t, result)
	}
}

func TestClusterRestartsFailedWorkAndAbandonsWorkThatHangs(t *testing.T) {
	client, ctx := realClient(t, cluster(t).Plain, Config{}), testContext(t)
	failed, runs, count := errors.New("the work failed"), make(chan *Lease, 2), 0
	options := GroupOptions{Shards: 1, TTL: time.Hour, StopTimeout: time.Millisecond}
	reported, leave := joinGroup(t, client, options, func(_ context.Context, _ int, lease *Lease) error {
		runs <- lease
		if count++; count > 1 {
			<-ctx.Done()
		}
		return failed
	})
	is(t, as[*ShardError](t, receive(t, reported)), failed)
	equal(t, receive(t, runs), receive(t, runs))
	must(t, leave())
	equal(t, strings.Contains(receive(t, reported).Error(), "raise StopTimeout"), true)
	listing, err := client.List(ctx, t.Name())
	must(t, err)
	equal(t, len(listing.Domains), 0)
}

func TestClusterReturnsAShardAfterALoss(t *testing.T) {
	client := realClient(t, cluster(t).Plain, Config{})
	runs := make(chan *Lease, 3)
	reported, leave := joinGroup(t, client, GroupOptions{Shards: 1, TTL: time.Hour}, func(_ context.Context, _ int, lease *Lease) error {
		runs <- lease
		return nil
	})
	last := receive(t, runs)
	for _, part := range []string{"/shards", "/members/"} {
		client.renewer.mu.Lock()
		for _, each := range client.renewer.renewals {
			if strings.Contains(each.lease.Domain, part) {
				each.lease.end(&LostError{Reason: "deadline"})
			}
		}
		client.renewer.mu.Unlock()
		is(t, receive(t, reported), ErrLost)
		next := receive(t, runs)
		equal(t, next.Token > last.Token, true)
		last = next
	}
	must(t, leave())
}

func TestClusterEndsAGroupThatCannotContinue(t *testing.T) {
	client, ctx := realClient(t, cluster(t).Plain, Config{}), testContext(t)
	closeClient := func(context.Context, int, *Lease) error { return client.Close() }
	_, err := client.Acquire(ctx, "resized/shards", Options{Slots: 3})
	must(t, err)
	fails(t, client.Group(ctx, "resized", GroupOptions{Shards: 2}, closeClient), CodeInvalidOptions, "semaphore delete resized/shards")
	is(t, client.Group(ctx, "resized", GroupOptions{Shards: 3}, closeClient), ErrClosed)
}

func TestASlotOfAGrownSemaphoreIsNoShard(t *testing.T) {
	t.Parallel()
	slot := func(domain string) script {
		return func(call *received) object {
			return object{"requestId": call.RequestId, "granted": leaseOf(domain, 101)}
		}
	}
	node := newFakeNode(t)
	node.on("Acquire", slot("g/shards#2"), slot("g/shards#1"))
	w := &worker{Shards: 2, client: connect(t, Config{}, node).Client, name: "g"}
	ctx := testContext(t)
	_, shard, err := newShards(ctx, w).acquire(ctx)
	must(t, err)
	equal(t, shard, 1)
	equal(t, node.await(t, "Release").Lease.Domain, "g/shards#2")
}

func TestClusterRunsAGroup(t *testing.T) {
	address := cluster(t).Plain
	join := func(running *atomic.Int64) func() error {
		options := GroupOptions{Shards: 41, TTL: time.Hour}
		_, leave := joinGroup(t, realClient(t, address, Config{}), options, func(ctx context.Context, _ int, _ *Lease) error {
			running.Add(1)
			defer running.Add(-1)
			<-ctx.Done()
			return ctx.Err()
		})
		return leave
	}
	var older, younger atomic.Int64
	leave := join(&older)
	until(t, "all shards", func() bool { return older.Load() == 41 })
	defer join(&younger)()
	until(t, "equal targets", func() bool { return older.Load() == 21 && younger.Load() == 20 })
	must(t, leave())
	equal(t, older.Load(), 0)
	until(t, "the handoff", func() bool { return younger.Load() == 41 })
}
