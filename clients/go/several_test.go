package fencepost

import (
	"context"
	"testing"
)

func TestALossEndsTheWaitForTheOtherDomains(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	node.on("Renew", forceReleased)
	node.on("Acquire", grant, func(call *received) object {
		client.advance(testTTL / 3)
		return hang(call)
	})
	ctx := testContext(t)
	_, err := client.AcquireAll(ctx, []string{"b", "a"}, Options{Wait: Forever})
	must(t, ctx.Err())
	equal(t, as[*LostError](t, err).Domain, "a")
	equal(t, node.await(t, "Withdraw").Domain, "b")
}

func TestAnyLossEndsTheWorkUnderSeveralLeases(t *testing.T) {
	node := newFakeNode(t)
	work := func(ctx context.Context, leases []*Lease) error {
		equal(t, leases[0], leases[2])
		done := ctx.Done()
		leases[1].end(&LostError{Domain: "a", Reason: "expired"})
		receive(t, done)
		is(t, context.Cause(ctx), ErrLost)
		return nil
	}
	is(t, connect(t, Config{}, node).WithLeases(testContext(t), []string{"b", "a", "b"}, Options{}, work), ErrLost)
	equal(t, node.await(t, "Release").Lease.Domain, "b")
}
