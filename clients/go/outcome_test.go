package fencepost

import (
	"context"
	"errors"
	"testing"
)

func TestAReleaseDropsTheOutcomeThatAnOlderNodeRejects(t *testing.T) {
	node := newFakeNode(t)
	node.on("Release", failWith("INVALID_REQUEST", "not-done"), func(*received) object { return object{"released": true} })
	failure := errors.New("no stock")
	work := func(context.Context, *Lease) error { return failure }
	is(t, connect(t, Config{}, node).WithLease(testContext(t), "a", Options{}, work), failure)
	releases := node.received("Release")
	equal(t, len(releases), 2)
	equal(t, releases[0].Outcome, "WORK_OUTCOME_FAILED")
	equal(t, releases[1].Outcome, "")
}
