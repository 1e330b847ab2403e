package fencepost

import (
	"testing"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// withHeader adds the header of a node whose leader is n9.
func withHeader(inner script, cluster string, paceMs uint32) script {
	return func(call *received) object {
		body := inner(call)
		body["header"] = &pb.ResponseHeader{
			Cluster: cluster, Incarnation: "first", Revision: 100, NodeId: "n1", LeaderId: "n9", PaceMs: paceMs,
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

func TestANewClientKeepsItsSlowConnectionsAndSendsNoChecks(t *testing.T) {
	t.Parallel()
	first, second := crowdedNodes(t)
	for _, node := range []*fakeNode{first, second} {
		node.on("Get", hang, crowded(respondWith("{}")))
	}
	_, err := connectWithTimeouts(t, Config{}, first, second).Get(testContext(t), "a")
	must(t, err)
	equal(t, len(connectionsOf(first.received("Get"))), 1)
	equal(t, len(first.received("Verify"))+len(second.received("Verify")), 0)
}

func TestALargeFleetKeepsAConnectionThatAwaitsItsFirstResponse(t *testing.T) {
	first, second := crowdedNodes(t)
	client := connect(t, Config{}, first, second)
	client.mustAcquire(t, "a", Options{})
	set := client.transport.endpoints
	// The time spent in the node's backlog would otherwise count as the silence of an established connection.
	set.tell(func(_ *connectionPolicy, now time.Duration) {
		slow := set.all[1].link
		slow.respondedAt = longAgo
		equal(t, set.mayBeQueued(slow, now), true)
		equal(t, set.mayBeQueued(slow, now+times.CrowdedHandshake), false)
		slow.turn++
		equal(t, set.mayBeQueued(slow, now+times.CrowdedHandshake), true)
		equal(t, set.mayBeQueued(set.all[0].link, now), false)
	})
}

func TestALargeFleetKeepsItsStreamAfterAShortTimeout(t *testing.T) {
	t.Parallel()
	first, second := crowdedNodes(t)
	first.on("Acquire", hang, crowded(grant))
	second.on("Acquire", hang)
	client := connectWithTimeouts(t, Config{}, first, second)
	client.mustAcquire(t, "a", Options{TTL: 3 * time.Second, Wait: Forever})
	equal(t, len(first.received("Pipeline")), 1)
}

// closeAsSpare runs the idle timer of an endpoint's link, as if the link had long been unused.
func (c *testClient) closeAsSpare(at int) {
	set, spare := c.transport.endpoints, c.linkTo(at)
	set.tell(func(*connectionPolicy, time.Duration) { spare.usedAt -= times.CrowdedIdle })
	set.closeIfSpare(set.all[at], spare)
}

func TestOnlyALargeFleetClosesItsSpareConnections(t *testing.T) {
	for _, isCrowded := range []bool{false, true} {
		first, second := newFakeNode(t), newFakeNode(t)
		if isCrowded {
			first, second = crowdedNodes(t)
		}
		client := connect(t, Config{}, first, second)
		client.mustAcquire(t, "a", Options{})
		set, used := client.transport.endpoints, client.linkTo(0)
		set.closeIfSpare(set.all[0], used)
		client.closeAsSpare(1)
		equal(t, client.linkTo(0), used)
		equal(t, client.linkTo(1) == nil, isCrowded)
	}
}

func TestADismissedHolderRenewsAtAnotherNode(t *testing.T) {
	first, second := crowdedNodes(t)
	client := connect(t, Config{}, first, second)
	client.mustAcquire(t, "a", Options{})
	first.await(t, "Pipeline").closeConnection()
	until(t, "the dismissal", func() bool { return client.linkTo(0) == nil })
	client.advance(testTTL / 3)
	second.await(t, "Renew")
	equal(t, len(first.received("Renew")), 0)
}

func TestALargeFleetLeavesANodeOnlyAtItsSecondNoLeader(t *testing.T) {
	first, second := crowdedNodes(t)
	first.on("Acquire", crowded(grant), noLeader, crowded(grant), noLeader)
	client := connect(t, Config{}, first, second)
	client.mustAcquire(t, "a", Options{})
	client.closeAsSpare(1)
	client.mustAcquire(t, "b", Options{})
	equal(t, len(second.received("Pipeline")), 0)
	client.mustAcquire(t, "c", Options{})
	equal(t, len(first.received("Acquire")), 5)
	equal(t, len(second.received("Acquire")), 1)
}

func TestARenewalOpensNoConnectionToFindTheLeader(t *testing.T) {
	first, second := newFakeNode(t), newFakeNode(t)
	first.on("Acquire", withHeader(grant, "test", 0))
	second.on("Get", drop)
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
	until(t, "the last tick", func() bool {
		return !ask(set, func(p *connectionPolicy, _ time.Duration) bool { return p.isTicking })
	})
}
