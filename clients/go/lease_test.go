package fencepost

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
)

func TestEveryCheckReadsTheClock(t *testing.T) {
	checks := map[string]func(lease *Lease, ctx context.Context) bool{
		"Lease.Err":       func(lease *Lease, _ context.Context) bool { return errors.Is(lease.Err(), ErrLost) },
		"Lease.Remaining": func(lease *Lease, _ context.Context) bool { return lease.Remaining() == 0 },
		"Lease.Context":   func(lease *Lease, _ context.Context) bool { return lease.Context().Err() != nil },
		"Err":             func(_ *Lease, ctx context.Context) bool { return ctx.Err() == context.Canceled },
		"Cause":           func(_ *Lease, ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrLost) },
		"Done": func(_ *Lease, ctx context.Context) bool {
			select {
			case <-ctx.Done():
				return true
			default:
				return false
			}
		},
	}
	for name, isLost := range checks {
		t.Run(name, func(t *testing.T) {
			client := connect(t, Config{}, newFakeNode(t))
			err := client.WithLease(testContext(t), "a", Options{}, func(ctx context.Context, lease *Lease) error {
				// The lock stops the renewer, as if this goroutine were the first to run after a pause.
				client.renewer.mu.Lock()
				defer client.renewer.mu.Unlock()
				client.jump(safeTime(testTTL) - 1)
				equal(t, isLost(lease, ctx), false)
				client.jump(1)
				equal(t, isLost(lease, ctx), true)
				return nil
			})
			equal(t, as[*LostError](t, err).Reason, "deadline")
		})
	}
}

func TestARenewalCountsFromItsSend(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	node.on("Renew", delayed(client, time.Second, renewAll))
	lease := client.mustAcquire(t, "a", Options{})
	client.advance(testTTL / 3)
	until(t, "the renewal", func() bool { return lease.Remaining() > testTTL*2/3 })
	equal(t, lease.Remaining(), safeTime(testTTL)-time.Second)
}

func TestALateRenewalDoesNotReviveTheLease(t *testing.T) {
	client := connect(t, Config{}, newFakeNode(t))
	lease := client.mustAcquire(t, "a", Options{})
	client.renewer.mu.Lock()
	defer client.renewer.mu.Unlock()
	client.jump(safeTime(testTTL))
	lease.renewed(testTTL/2, client.transport.moment())
	is(t, lease.Err(), ErrLost)
}

func TestLossIsReportedWhileARenewalHangs(t *testing.T) {
	for _, coolDown := range []time.Duration{0, time.Second} {
		t.Run(fmt.Sprint("cool-down ", coolDown), func(t *testing.T) {
			node := newFakeNode(t)
			node.on("Renew", hang)
			client := connect(t, Config{}, node)
			lease := client.mustAcquire(t, "a", Options{CoolDown: coolDown})
			derived, cancel := context.WithCancel(lease.Context())
			defer cancel()
			client.advance(testTTL / 3)
			node.await(t, "Renew")
			client.jump(testTTL)
			receive(t, derived.Done())
			equal(t, as[*LostError](t, context.Cause(derived)).Reason, "deadline")
			is(t, lease.Release(testContext(t)), ErrLost)
			client.drain()
			// Only an expiry starts a cool-down.
			equal(t, len(node.received("Release")) > 0, coolDown == 0)
		})
	}
}

func TestAFailedRenewalIsRetriedAtAnotherEndpoint(t *testing.T) {
	for name, failure := range map[string]script{"silence": hang, "an error": noLeader, "a lost response": drop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second := newFakeNode(t), newFakeNode(t)
			first.on("Renew", failure)
			client := connectWithTimeouts(t, Config{}, first, second)
			lease := client.mustAcquire(t, "a", Options{})
			client.advance(testTTL / 3)
			until(t, "the renewal", func() bool { return lease.Remaining() == safeTime(testTTL) })
			timeoutMs := int(second.await(t, "Renew").timeout.Milliseconds())
			equal(t, 2000 < timeoutMs && timeoutMs <= 20_000, true)
			equal(t, client.transport.attemptTimeout(3*time.Second), 500*time.Millisecond)
		})
	}
}

func TestRenewalsAreBatchedAndADeniedLeaseIsLostAlone(t *testing.T) {
	node := newFakeNode(t)
	node.on("Renew", func(call *received) object {
		if slices.ContainsFunc(call.Leases, func(ref *pb.LeaseRef) bool { return ref.Domain == "d/7" }) {
			return failWith("PERMISSION_DENIED", "not-done")(call)
		}
		return renewAll(call)
	})
	client := connect(t, Config{}, node)
	var leases []*Lease
	for at := range 20 {
		leases = append(leases, client.mustAcquire(t, fmt.Sprint("d/", at), Options{}))
	}
	denied := leases[7]
	leases = slices.Delete(leases, 7, 8)
	client.advance(testTTL / 2)
	equal(t, len(node.await(t, "Renew").Leases), 20)
	until(t, "the other renewals and the denial", func() bool {
		client.advance(time.Millisecond)
		denied.mu.Lock()
		defer denied.mu.Unlock()
		return callError(denied.renewalErr).Code == codePermissionDenied &&
			!slices.ContainsFunc(leases, func(lease *Lease) bool { return lease.Remaining() < testTTL/2 })
	})
	client.jump(denied.Remaining())
	equal(t, as[*LostError](t, denied.Err()).RenewalErr != nil, true)
	for _, lease := range leases {
		must(t, lease.Err())
	}
}

func TestARenewalHasAtMostAThousandLeases(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	var last *Lease
	for at := range 1001 {
		last, _ = client.hold(LeaseInfo{Domain: fmt.Sprint(at), Token: 1, TTL: testTTL}, &pb.LeaseRef{Domain: fmt.Sprint(at), Token: 1}, 0, Options{CoolDown: time.Second})
	}
	client.advance(testTTL / 3)
	until(t, "both calls", func() bool { return last.Remaining() == safeTime(testTTL) && len(node.received("Renew")) >= 2 })
	for _, call := range node.received("Renew") {
		equal(t, len(call.Leases) <= 1000, true)
	}
	client.jump(testTTL)
}

func TestAnUnknownRenewalResultDoesNotExtendTheLease(t *testing.T) {
	for _, body := range []string{`{"results": [{"paused": {}}]}`, `{"results": []}`} {
		node := newFakeNode(t)
		node.on("Renew", respondWith(body))
		client := connect(t, Config{}, node)
		lease := client.mustAcquire(t, "a", Options{})
		client.advance(testTTL / 3)
		until(t, "a retry", func() bool { return len(node.received("Renew")) >= 2 })
		equal(t, lease.Remaining(), safeTime(testTTL)-testTTL/3)
	}
}

func TestReleaseOutlivesItsContext(t *testing.T) {
	node := newFakeNode(t)
	node.on("Release", drop, respondWith(`{"released": true}`))
	client := connect(t, Config{}, node)
	ctx, cancel := context.WithCancel(testContext(t))
	lease, err := client.Acquire(ctx, "a", Options{})
	must(t, err)
	cancel()
	must(t, lease.Context().Err())
	equal(t, fmt.Sprint(lease), "a (token 101)")
	lease.Release(ctx)
	equal(t, context.Cause(lease.Context()), ErrReleased)
	must(t, lease.Release(testContext(t)))
	equal(t, proto.Equal(node.received("Release")[1].Lease, &pb.LeaseRef{Domain: "a", Token: 101}), true)
}

func TestWithLeaseReportsTheWorkAndTheLoss(t *testing.T) {
	failed := errors.New("the work failed")
	for reason, lost := range map[string]bool{"FORCE_RELEASED": true, "EXPIRED": false} {
		node := newFakeNode(t)
		node.on("Release", respondWith(`{"ended": {"reason": "END_REASON_`+reason+`"}}`))
		err := connect(t, Config{}, node).WithLease(testContext(t), "a", Options{}, func(context.Context, *Lease) error {
			return failed
		})
		is(t, err, failed)
		equal(t, errors.Is(err, ErrLost), lost)
	}
}

func TestWithLeaseReleasesAfterAPanic(t *testing.T) {
	node := newFakeNode(t)
	defer func() {
		equal(t, recover(), "boom")
		equal(t, len(node.received("Release")) > 0, true)
	}()
	connect(t, Config{}, node).WithLease(testContext(t), "a", Options{}, func(context.Context, *Lease) error { panic("boom") })
}

func TestWithLeaseTellsTheListenerOfAPanic(t *testing.T) {
	errs := make(chan error, 3)
	client := connect(t, Config{Listener: ListenerFunc(func(_ context.Context, event Event) { errs <- event.Err })}, newFakeNode(t))
	defer func() {
		equal(t, recover(), "boom")
		must(t, receive(t, errs))
		is(t, receive(t, errs), panicError{})
	}()
	client.WithLease(testContext(t), "a", Options{}, func(context.Context, *Lease) error { panic("boom") })
}

func TestWithLeaseHoldsTheLeaseUntilCancelledWorkReturns(t *testing.T) {
	parent, cancel := context.WithCancel(testContext(t))
	defer cancel()
	err := connect(t, Config{}, newFakeNode(t)).WithLease(parent, "a", Options{}, func(ctx context.Context, lease *Lease) error {
		cancel()
		must(t, lease.Err())
		return ctx.Err()
	})
	equal(t, err, context.Canceled)
}

func TestNestedWorkSeesTheLossOfTheOuterLease(t *testing.T) {
	outer, inner := connect(t, Config{}, newFakeNode(t)), connect(t, Config{}, newFakeNode(t))
	err := outer.WithLease(testContext(t), "outer", Options{}, func(ctx context.Context, _ *Lease) error {
		return inner.WithLease(ctx, "inner", Options{}, func(ctx context.Context, _ *Lease) error {
			outer.jump(testTTL)
			equal(t, ctx.Err(), context.Canceled)
			equal(t, as[*LostError](t, context.Cause(ctx)).Domain, "outer")
			return nil
		})
	})
	is(t, err, ErrLost)
}

func TestElectCampaignsAgainAfterALoss(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", respondWith(`{"notGranted": {"reason": "NOT_GRANTED_REASON_QUEUE_FULL"}}`), grant)
	node.on("Renew", forceReleased)
	client := connect(t, Config{}, node)
	var retried []string
	terms := 0
	options := Options{OnRetry: func(err error) { retried = append(retried, err.Error()) }}
	must(t, client.Elect(testContext(t), "a", options, func(ctx context.Context, _ *Lease) error {
		if terms++; terms == 1 {
			client.advance(testTTL / 3)
			<-ctx.Done()
		}
		return ctx.Err()
	}))
	equal(t, terms, 2)
	equal(t, strings.Join(retried, "\n"), "fencepost: a was not granted (queue_full)\n"+
		`fencepost: the lease on a with token 101 was lost (force_released), ended by "ops": "stuck"; `+
		"the work returned: context canceled")
}

func TestElectCampaignsAgainAfterACheckInJeopardy(t *testing.T) {
	client := connect(t, Config{}, newFakeNode(t))
	terms := 0
	must(t, client.Elect(testContext(t), "a", Options{}, func(_ context.Context, lease *Lease) error {
		client.renewer.mu.Lock()
		defer client.renewer.mu.Unlock()
		if terms++; terms == 1 {
			client.jump(testTTL * 3 / 4)
		}
		return lease.Check()
	}))
	equal(t, terms, 2)
}

func TestElectEndsWhenNoRetryCanHelp(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", failWith("PERMISSION_DENIED", "not-done"),
		respondWith(`{"notGranted": {"reason": "NOT_GRANTED_REASON_SLOTS_DIFFER"}}`))
	client := connect(t, Config{}, node)
	fails(t, client.Elect(testContext(t), "a", Options{}, nil), "PERMISSION_DENIED")
	is(t, client.Elect(testContext(t), "a", Options{}, nil), ErrNotGranted)
}

func TestCloseEndsLeasesAndWaits(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	lease := client.mustAcquire(t, "a", Options{})
	before := len(node.received("Acquire"))
	node.on("Acquire", hang)
	waiting := make(chan error, 1)
	go func() { waiting <- client.Elect(testContext(t), "b", Options{}, nil) }()
	until(t, "the campaign", func() bool { return len(node.received("Acquire")) > before })
	// Close waits only 2 s, which a very busy machine may not meet.
	disconnect := client.disconnect
	defer disconnect(nil)
	client.disconnect = func(error) {}
	must(t, client.Close())
	equal(t, receive(t, waiting), ErrClosed)
	equal(t, context.Cause(lease.Context()), ErrClosed)
	equal(t, node.await(t, "Release").Lease.Domain, "a")
	equal(t, node.await(t, "Withdraw").Domain, "b")
	_, err := client.Get(testContext(t), "a")
	equal(t, err, ErrClosed)
}
