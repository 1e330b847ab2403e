package fencepost

import (
	"testing"
	"time"

	"google.golang.org/grpc/codes"
)

var withGrace = Options{CrashGrace: time.Second}

// confirmThen sends the first message of a lifeline.
func confirmThen(next script) script {
	return func(call *received) object {
		call.send(object{})
		return next(call)
	}
}

func (n *fakeNode) lifelines(t *testing.T, count int) []*received {
	t.Helper()
	until(t, "the lifelines", func() bool { return len(n.received("Lifeline")) >= count })
	return n.received("Lifeline")
}

func TestOnlyABreakMakesALifelineResumed(t *testing.T) {
	node := newFakeNode(t)
	node.on("Lifeline", noLeader, confirmThen(proxyError(codes.Unavailable)), noLeader, confirmThen(hang))
	connect(t, Config{}, node).mustAcquire(t, "a", withGrace)
	for at, call := range node.lifelines(t, 4) {
		equal(t, call.lifeline.Number, uint32(at+1))
		equal(t, call.lifeline.Resumed, at >= 2)
	}
}

func TestALifelineIsReplacedAtAGoAway(t *testing.T) {
	first, second := newFakeNode(t), newFakeNode(t)
	for _, node := range []*fakeNode{first, second} {
		node.on("Lifeline", confirmThen(hang))
	}
	client := connect(t, Config{}, first, second)
	lease := client.mustAcquire(t, "a", withGrace)
	receive(t, client.lifeline.run.tried.Done())
	if len(first.received("Lifeline")) == 0 {
		first, second = second, first
	}
	// This sends GOAWAY, and returns when the client has ended its calls.
	go first.server.GracefulStop()
	second.await(t, "Lifeline")
	receive(t, first.await(t, "Lifeline").context().Done())
	equal(t, lease.State(), StateHeld)
}

func TestALifelineLastsAsLongAsItsLeases(t *testing.T) {
	node := newFakeNode(t)
	node.on("Lifeline", confirmThen(hang))
	client := connect(t, Config{}, node)
	client.lifeline.linger = 0
	held := client.mustAcquire(t, "a", withGrace)
	must(t, client.mustAcquire(t, "b", withGrace).Release(testContext(t)))
	first := node.await(t, "Lifeline")
	equal(t, first.context().Err(), nil)
	equal(t, first.connection() != node.await(t, "Get").connection(), true)
	must(t, held.Release(testContext(t)))
	receive(t, first.context().Done())

	client.mustAcquire(t, "a", withGrace)
	second := node.lifelines(t, 2)[1]
	equal(t, second.lifeline.Id != first.lifeline.Id, true)
	client.Close()
	receive(t, second.context().Done())
}

func TestARenewalEndsTheJeopardyWithoutALifeline(t *testing.T) {
	node := newFakeNode(t)
	node.on("Lifeline", confirmThen(hang), drop)
	client := connect(t, Config{}, node)
	lease, plain := client.mustAcquire(t, "a", withGrace), client.mustAcquire(t, "b", Options{})
	receive(t, client.lifeline.run.tried.Done())
	node.await(t, "Lifeline").closeConnection()
	node.lifelines(t, 3)
	equal(t, lease.State(), StateJeopardy)
	equal(t, plain.State(), StateHeld)
	equal(t, len(node.received("Renew")), 0)
	client.advance(withGrace.CrashGrace / 2)
	must(t, lease.AwaitHeld(testContext(t)))
}

func TestAReleaseRevealsThatTheGraceHasPassed(t *testing.T) {
	node := newFakeNode(t)
	node.on("Release", respondWith(`{"ended": {"reason": "END_REASON_EXPIRED", "by": "lifeline"}}`))
	lease := connect(t, Config{}, node).mustAcquire(t, "a", Options{})
	equal(t, as[*LostError](t, lease.Release(testContext(t))).By, "lifeline")
}

func TestTheProgressOfSeveralLeasesCountsFromTheLastGrant(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	node.on("Acquire", delayed(client, 2*time.Second, grant))
	leases, err := client.AcquireAll(testContext(t), []string{"a", "b"}, Options{ProgressTimeout: time.Second})
	must(t, err)
	client.jump(time.Second)
	leases[0].Progress()
	equal(t, leases[0].hasHung(), true)
}
