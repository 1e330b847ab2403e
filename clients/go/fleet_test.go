package fencepost

import (
	"testing"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
)

// withHeader adds the header of a node whose leader is n9.
func withHeader(inner script, cluster string, paceMs uint32) script {
	return func(call *received) object {
		body := inner(call)
		body["header"] = pb.ResponseHeader{
			Cluster: cluster, Incarnation: "first", Revision: 100, NodeID: "n1", LeaderID: "n9", PaceMs: paceMs,
		}
		return body
	}
}

func crowded(inner script) script { return withHeader(inner, "test", 20_000) }

// crowdedNodes returns two nodes of a large fleet. A client starts at the first.
func crowdedNodes(t *testing.T) (first, second *fakeNode) {
	first, second = newFakeNode(t), newFakeNode(t)
	for _, node := range []*fakeNode{first, second} {
		node.on("Get", crowded(respondWith("{}")))
		node.on("Acquire", crowded(grant))
	}
	return first, second
}

func TestALargeFleetStillChecksForTwoClusters(t *testing.T) {
	first, second := crowdedNodes(t)
	second.on("Get", withHeader(respondWith("{}"), "other", 20_000))
	_, err := connect(t, Config{}, first, second).Acquire(testContext(t), "a", Options{})
	fails(t, err, CodeUnexpectedAnswer)
	equal(t, len(first.received("Acquire")), 0)
}

func TestANewClientRepeatsNoSlowProbe(t *testing.T) {
	t.Parallel()
	first, second := crowdedNodes(t)
	for _, node := range []*fakeNode{first, second} {
		node.on("Get", crowded(func(*received) object {
			// This outlasts the first attempt at each node.
			time.Sleep(2 * time.Second)
			return object{}
		}))
	}
	connectWithTimeouts(t, Config{}, first, second).mustAcquire(t, "a", Options{TTL: 3 * time.Second})
	equal(t, len(first.received("Get")), 1)
	equal(t, len(second.received("Get")), 1)
}

func TestALargeFleetLeavesANodeOnlyAtItsSecondNoLeader(t *testing.T) {
	first, second := crowdedNodes(t)
	first.on("Acquire", crowded(grant), noLeader, crowded(grant), noLeader)
	client := connect(t, Config{}, first, second)
	client.mustAcquire(t, "a", Options{})
	client.mustAcquire(t, "b", Options{})
	equal(t, len(second.received("Pipeline")), 0)
	client.mustAcquire(t, "c", Options{})
	equal(t, len(first.received("Acquire")), 5)
	equal(t, len(second.received("Acquire")), 1)
}

func TestARenewalOpensNoConnectionToFindTheLeader(t *testing.T) {
	first, second := newFakeNode(t), newFakeNode(t)
	first.on("Acquire", withHeader(grant, "test", 0))
	second.on("Get", failWith("OVERLOADED", "not-done"))
	client := connect(t, Config{}, first, second)
	client.mustAcquire(t, "a", Options{})
	client.advance(testTTL / 3)
	first.await(t, "Renew")
	equal(t, len(second.received("Pipeline")), 0)
}

func TestALargeFleetRunsNoLivenessTimer(t *testing.T) {
	first, second := crowdedNodes(t)
	client := connect(t, Config{}, first, second)
	client.mustAcquire(t, "a", Options{})
	set := client.transport.endpoints
	_, untrack := set.liveness.track(testContext(t), set.all[0], nil)
	defer untrack()
	equal(t, ask(set, func(p *connectionPolicy, _ time.Duration) bool { return p.isTicking }), false)
}
