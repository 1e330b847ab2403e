package fencepost

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
)

var (
	queued = respondWith(`{"queued": {"position": 1}}`)
	held   = respondWith(`{"notGranted": {"reason": "NOT_GRANTED_REASON_HELD", "current": {"holder": "other", "token": "7"}}}`)
)

func TestRetriesKeepTheRequestIDAndTheSeenRevision(t *testing.T) {
	onBothPaths(t, func(t *testing.T, node *fakeNode) {
		newer := func(*received) object {
			return object{"queued": object{}, "header": &pb.ResponseHeader{Incarnation: "first", Revision: 500, NodeId: "n1"}}
		}
		node.on("Acquire", drop, noLeader, newer, grant)
		connect(t, Config{}, node).mustAcquire(t, "a", Options{Wait: Forever})
		calls := node.received("Acquire")
		for _, call := range calls {
			equal(t, call.RequestId, calls[0].RequestId)
			equal(t, call.SeenRevision, 100)
			equal(t, fromMillis(call.WaitMs), day)
		}
		equal(t, len(calls), 4)
		equal(t, len(node.received("Withdraw")), 0)
	})
}

func TestRequestTooOldIsWithdrawnAndReplaced(t *testing.T) {
	onBothPaths(t, func(t *testing.T, node *fakeNode) {
		node.on("Acquire", failWith("REQUEST_TOO_OLD", "unknown", "fencepost-revision", "900"), grant)
		connect(t, Config{}, node).mustAcquire(t, "a", Options{})
		calls := node.received("Acquire")
		first, last := calls[0], calls[len(calls)-1]
		equal(t, last.RequestId != first.RequestId, true)
		equal(t, last.SeenRevision, 900)
		equal(t, node.await(t, "Withdraw").RequestId, first.RequestId)
	})
}

func TestAnEndedRequestIsReplaced(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", respondWith(`{"ended": {"reason": "END_REASON_LEFT_QUEUE"}}`), grant)
	connect(t, Config{}, node).mustAcquire(t, "a", Options{})
	calls := node.received("Acquire")
	equal(t, calls[len(calls)-1].RequestId != calls[0].RequestId, true)
}

func TestAnEndlessWaitAsksTheClusterToWaitForever(t *testing.T) {
	node := newFakeNode(t)
	connect(t, Config{}, node).mustAcquire(t, "a", Options{Wait: Forever})
	equal(t, node.await(t, "Acquire").WaitForever, true)
}

func TestAWaitOutlastsTheCallTimeout(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", failWith("DISK_FULL", "not-done", "retry-delay-ms", "3600000"), grant)
	var retried error
	connect(t, Config{}, node).mustAcquire(t, "a", Options{Wait: time.Hour, OnRetry: func(err error) { retried = err }})
	fails(t, retried, "DISK_FULL", "the node's message")
}

func TestARejectionNamesTheHolder(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", held)
	_, err := connect(t, Config{}, node).Acquire(testContext(t), "a", Options{})
	is(t, err, ErrNotGranted)
	equal(t, err.Error(), `fencepost: a was not granted (held): "other" holds it with token 7`)
}

func TestARequestThatMayBeLiveIsWithdrawn(t *testing.T) {
	otherDomain := func(call *received) object { return object{"requestId": call.RequestId, "granted": leaseOf("b", 101)} }
	cases := map[string]struct {
		scripts []script
		options Options
		message string
	}{
		"an unknown outcome":                {[]script{failWith("INTERNAL", "unknown")}, Options{}, "INTERNAL"},
		"an error after a lost response":    {[]script{drop, failWith("PERMISSION_DENIED", "not-done")}, Options{}, "DENIED"},
		"a rejection after a lost response": {[]script{drop, held}, Options{}, "(held)"},
		"a queue position after the wait":   {[]script{queued}, Options{Wait: time.Millisecond}, "(wait_over)"},
		"an outcome of a newer server":      {[]script{respondWith(`{"postponed": {}}`)}, Options{}, "does not know"},
		"a grant of another domain":         {[]script{otherDomain}, Options{}, "another call"},
		"a grant without the minimum hold":  {[]script{grant}, Options{MinHold: time.Minute}, "ignored the minimum hold"},
	}
	for name, each := range cases {
		t.Run(name, func(t *testing.T) {
			onBothPaths(t, func(t *testing.T, node *fakeNode) {
				node.on("Acquire", each.scripts...)
				_, err := connect(t, Config{}, node).Acquire(testContext(t), "a", each.options)
				if err == nil || !strings.Contains(err.Error(), each.message) {
					t.Fatalf("got %v, want %s", err, each.message)
				}
				equal(t, node.await(t, "Withdraw").RequestId, node.await(t, "Acquire").RequestId)
			})
		})
	}
}

func TestCancellationAtTheGrantWithdrawsIt(t *testing.T) {
	onBothPaths(t, func(t *testing.T, node *fakeNode) {
		ctx, cancel := context.WithCancelCause(testContext(t))
		shutdown := errors.New("shutdown")
		node.on("Acquire", func(call *received) object {
			cancel(shutdown)
			return grant(call)
		})
		_, err := connect(t, Config{}, node).Acquire(ctx, "a", Options{})
		is(t, err, context.Canceled)
		is(t, err, shutdown)
		equal(t, node.await(t, "Withdraw").RequestId, node.await(t, "Acquire").RequestId)
	})
}

// delayed returns a script whose first response takes d on the client's clock.
func delayed(client *testClient, d time.Duration, respond script) script {
	var once sync.Once
	return func(call *received) object {
		once.Do(func() { client.jump(d) })
		return respond(call)
	}
}

func TestTheSafeDeadlineCountsFromTheSend(t *testing.T) {
	onBothPaths(t, func(t *testing.T, node *fakeNode) {
		client := connect(t, Config{}, node)
		node.on("Acquire", delayed(client, 10*time.Second, grant))
		equal(t, client.mustAcquire(t, "a", Options{}).Remaining(), 48200*time.Millisecond)
		equal(t, safeTime(15*time.Second), 14550*time.Millisecond)
		equal(t, safeTime(time.Second), 940*time.Millisecond)
	})
}

func TestASlowGrantIsRenewedFirst(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	node.on("Acquire", delayed(client, testTTL/2, grant))
	equal(t, client.mustAcquire(t, "a", Options{}).Remaining(), safeTime(testTTL))
}

func TestAGrantAfterItsDeadlineIsWithdrawn(t *testing.T) {
	for _, late := range []string{"Acquire", "Renew"} {
		t.Run(late, func(t *testing.T) {
			node := newFakeNode(t)
			client := connect(t, Config{}, node)
			if late == "Acquire" {
				node.on("Acquire", delayed(client, testTTL, grant))
			} else {
				// The renewal alone would be recent enough, but it arrives after the grant's deadline.
				node.on("Acquire", delayed(client, testTTL*9/10, grant))
				node.on("Renew", delayed(client, testTTL/10, renewAll))
			}
			_, err := client.Acquire(testContext(t), "a", Options{})
			fails(t, err, "TIMED_OUT", "too late")
			node.await(t, "Withdraw")
		})
	}
}

func TestAWaitContinuesAfterAGrantThatCameTooLate(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	node.on("Acquire", delayed(client, testTTL, grant))
	equal(t, client.mustAcquire(t, "a", Options{Wait: Forever}).Remaining(), safeTime(testTTL))
	equal(t, node.await(t, "Withdraw").RequestId, node.await(t, "Acquire").RequestId)
}

func TestInvalidOptionsAreAllListed(t *testing.T) {
	node := newFakeNode(t)
	_, err := connect(t, Config{}, node).Acquire(testContext(t), "a b", Options{
		TTL: 15, Wait: -1, CoolDown: time.Hour, MinHold: 2 * day, Slots: 1001,
		Metadata: map[string]string{"k": "\xff" + strings.Repeat("x", 4096)},
	})
	fails(t, err, CodeInvalidOptions, `"a b"`, "EncodeDomain", "TTL is 15ns", "Wait is -1ns", "CoolDown is 1h",
		"MinHold is 48h", "Slots is 1001", "valid UTF-8", "4098 bytes")
	equal(t, len(node.received("Get")), 0)
}

func TestAGrantWithoutItsShareIsWithdrawn(t *testing.T) {
	node := newFakeNode(t)
	_, err := connect(t, Config{}, node).Acquire(testContext(t), "a", Options{Shared: true})
	fails(t, err, CodeUnexpectedAnswer, "ignored the shared mode")
	node.await(t, "Withdraw")
}
