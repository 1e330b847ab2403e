package fencepost

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
)

func (c *testClient) cycle(t *testing.T) {
	t.Helper()
	must(t, c.mustAcquire(t, "a", Options{Wait: Forever}).Release(testContext(t)))
}

func (c *testClient) linkTo(at int) *link {
	set := c.transport.endpoints
	return ask(set, func(*connectionPolicy, time.Duration) *link { return set.all[at].link })
}

func (c *testClient) firstStream() *stream {
	p := &c.linkTo(0).pipeline
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.streams[0]
}

func connectionsOf(calls []*received) map[string]bool {
	found := map[string]bool{}
	for _, call := range calls {
		found[call.connection()] = true
	}
	return found
}

func TestOneCallAtATimeUsesOneStreamUntilItIsIdleOrClosed(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", queued, grant)
	client := connect(t, Config{}, node)
	for at, end := range []func(){func() { client.firstStream().idle.Reset(0) }, client.drain} {
		client.cycle(t)
		client.cycle(t)
		equal(t, len(node.received("Pipeline")), at+1)
		end()
		until(t, "the end of the stream", func() bool { return node.streams.Load() == 0 })
	}
}

func TestAProxyWithoutPipelineGetsUnaryCalls(t *testing.T) {
	for _, code := range []codes.Code{codes.Unimplemented, codes.PermissionDenied} {
		node := newFakeNode(t)
		node.on("Pipeline", proxyError(code))
		client := connect(t, Config{}, node)
		client.cycle(t)
		client.cycle(t)
		equal(t, len(node.received("Pipeline")), 1)
		equal(t, len(node.received("Acquire")), 2)
	}
}

// A proxy sends each stream of a connection to a node of its choice.
func TestASilentStreamIsReplacedThoughItsConnectionWorks(t *testing.T) {
	node := newFakeNode(t)
	node.on("Pipeline", hang, node.pipeline)
	client := connectWithTimeouts(t, Config{}, node)
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			client.Get(ctx, "a")
			sleep(ctx, 20*time.Millisecond)
		}
	}()
	client.mustAcquire(t, "a", Options{TTL: 3 * time.Second})
}

func TestAFailureAbandonsTheStreamButNotItsOtherCalls(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", func(call *received) object {
		node.await(t, "Release")
		return grant(call)
	}, noLeader, grant)
	client := connect(t, Config{}, node)
	wait := concurrently(t, 1, func(int) error {
		_, err := client.Acquire(testContext(t), "b", Options{Wait: Forever})
		return err
	})
	node.await(t, "Acquire")
	client.cycle(t)
	wait()
	calls := node.received("Acquire")
	equal(t, len(calls), 3)
	equal(t, len(connectionsOf(calls[:2])), 1)
	equal(t, len(connectionsOf(calls)), 2)
	until(t, "the end of the first stream", func() bool { return node.streams.Load() == 1 })
}

// endWith fails a stream after its first message.
func endWith(reason string) script {
	return func(call *received) object {
		call.stream.RecvMsg(&pb.PipelineRequest{})
		return failWith(reason, "not-done")(call)
	}
}

func TestTheErrorOfAStreamFailsItsOperations(t *testing.T) {
	for reason, unknown := range map[string]bool{codePermissionDenied: false, "INVALID_REQUEST": true} {
		node := newFakeNode(t)
		node.on("Pipeline", endWith(reason))
		_, err := connect(t, Config{}, node).Acquire(testContext(t), "a", Options{})
		equal(t, fails(t, err, reason).OutcomeUnknown, unknown)
	}
}

func TestANewBearerTokenReplacesTheStream(t *testing.T) {
	file, second := filepath.Join(t.TempDir(), "token"), "fpbt_"+strings.Repeat("b", 43)
	install := func(token string) { must(t, os.WriteFile(file, []byte(token), 0o600)) }
	for _, revoked := range []bool{false, true} {
		install(testToken)
		node := newFakeNode(t)
		client := connect(t, Config{BearerTokenFile: file}, node)
		client.transport.bearer.reuse = 0
		if revoked {
			node.on("Pipeline", func(call *received) object {
				install(second)
				return endWith(codeUnauthenticated)(call)
			}, node.pipeline)
		}
		lease := client.mustAcquire(t, "a", Options{})
		install(second)
		must(t, lease.Release(testContext(t)))
		equal(t, node.await(t, "Release").header("authorization"), "Bearer "+second)
	}
}

// offlineStream returns a stream without a connection.
func offlineStream(p *pipeline) *stream {
	s := &stream{owner: p, expiry: time.NewTimer(0), open: map[uint32]*operation{}}
	p.streams = append(p.streams, s)
	return s
}

func TestBatchesAreFullButWithinTheLimitsOfANode(t *testing.T) {
	largest := &pb.RenewRequest{Leases: slices.Repeat([]*pb.LeaseRef{{Domain: strings.Repeat("a", 255), Token: 1 << 52}}, 1000)}
	for renew, sizes := range map[*pb.RenewRequest][]int{{}: {1000, 1000, 1}, largest: {2, 2, 1}} {
		s := offlineStream(&pipeline{transport: &transport{}})
		for range 1 + sizes[0] + sizes[1] + sizes[2] {
			s.add(&operation{message: operationOf(renew), done: make(chan struct{})}, renewals)
		}
		s.abandon(s.unsent[0], context.Canceled)
		for _, size := range sizes {
			batch := s.nextBatch()
			equal(t, len(batch), size)
			equal(t, proto.Size(&pb.PipelineRequest{Operations: batch}) <= 1<<20, true)
		}
		equal(t, len(s.nextBatch()), 0)
	}
}

func TestEachOperationOfAStreamTimesOutByItself(t *testing.T) {
	s := offlineStream(&pipeline{transport: newTransport(settings{addresses: []string{"offline"}}, nil)})
	var ops []*operation
	s.locked(func() {
		s.expiry = s.after(Forever, s.expire)
		for _, timeout := range []time.Duration{time.Hour, time.Millisecond, 50 * time.Millisecond} {
			ops = append(ops, &operation{message: &pb.Operation{}, timeout: timeout, deadline: time.Now().Add(timeout), done: make(chan struct{})})
			s.add(ops[len(ops)-1], changes)
		}
	})
	for _, op := range ops[1:] {
		receive(t, op.done)
		is(t, op.outcome.err, silence(op.timeout))
	}
	s.locked(func() { equal(t, ops[0].finished, false) })
}

func TestALaneTakesAnotherStreamOnlyWhenItsOwnIsFull(t *testing.T) {
	p := &pipeline{transport: &transport{}}
	for range 3 {
		offlineStream(p)
	}
	for range 12_000 {
		p.choose(polls, "").add(&operation{message: &pb.Operation{}}, polls)
	}
	var sizes []int
	for _, each := range slices.Backward(p.streams) {
		sizes = append(sizes, len(each.open))
	}
	equal(t, fmt.Sprint(sizes), "[10000 2000 0]")
}

func TestBurstsUseOneConnectionAndNeverDelayARenewal(t *testing.T) {
	burst := maxUnary[reads]
	onBothPaths(t, func(t *testing.T, node *fakeNode) {
		client := connect(t, Config{CallTimeout: patience}, node)
		lease := client.mustAcquire(t, "a", Options{})
		node.on("Acquire", hang)
		node.on("Verify", hang)
		for at := range burst {
			go client.Acquire(testContext(t), fmt.Sprint(at), Options{})
			go client.Acquire(testContext(t), "a", Options{Wait: Forever})
			go client.Verify(testContext(t), "a", 1)
		}
		var calls []*received
		until(t, "the bursts", func() bool {
			calls = append(node.received("Acquire")[1:], node.received("Verify")...)
			return len(calls) == 3*burst
		})
		client.advance(testTTL / 3)
		until(t, "the renewal", func() bool { return lease.Remaining() == safeTime(testTTL) })
		renewal := node.await(t, "Renew")
		equal(t, slices.ContainsFunc(calls, func(call *received) bool { return call.stream == renewal.stream }), false)
		equal(t, len(connectionsOf(append(calls, renewal))), 1)
	})
}

func TestABurstOfChangesWaitsInTheClientButWaitersDoNotBlockEachOther(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", hang)
	client := connect(t, Config{CallTimeout: patience}, node)
	for range maxWrites + 1 {
		go client.Acquire(testContext(t), "a", Options{})
		go client.Acquire(testContext(t), "a", Options{Wait: Forever})
	}
	until(t, "all calls but one", func() bool {
		return len(node.received("Acquire")) == 2*maxWrites+1 && client.transport.changes.waiting.Load() == 1
	})
}

func TestTheFirstAcquiresShareTheirProbes(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	node.on("Get", func(*received) object {
		until(t, "the other probes", func() bool {
			all := client.transport.endpoints
			return all.all[0].turns[probes].waiting.Load() == int64(20-maxUnary[probes]) || all.seenRevision() > 0
		})
		return object{}
	})
	concurrently(t, 20, func(int) error {
		_, err := client.Acquire(testContext(t), "a", Options{})
		return err
	})()
	equal(t, len(node.received("Get")), maxUnary[probes])
}

func TestAStreamTakesTheConnectionOfTheFirstProbe(t *testing.T) {
	node := newFakeNode(t)
	connect(t, Config{}, node).cycle(t)
	equal(t, len(connectionsOf(slices.Concat(node.received("Get"), node.received("Pipeline")))), 1)
}
