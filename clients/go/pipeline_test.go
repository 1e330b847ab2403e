package fencepost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/protobuf"
)

func (c *testClient) cycle(t *testing.T) {
	t.Helper()
	must(t, c.mustAcquire(t, "a", Options{Wait: Forever}).Release(testContext(t)))
}

func (c *testClient) firstStream() *stream {
	p := &c.transport.endpoints.all[0].pipeline
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.streams[0]
}

func isPipelined(call *received) bool { return call.request.Method == http.MethodGet }

func connectionsOf(calls []*received) map[string]bool {
	found := map[string]bool{}
	for _, call := range calls {
		found[call.request.RemoteAddr] = true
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

func TestAFailedUpgradeFallsBackAndIsTriedAgain(t *testing.T) {
	for name, failure := range map[string]script{
		"200": status(200, ""), "403": status(403, ""), "404": status(404, ""), "502": status(502, ""), "a close": drop,
		"a close after the upgrade": func(call *received) object {
			acceptUpgrade(call).Close()
			return nil
		},
		"silence after the upgrade": func(call *received) object {
			io.Copy(io.Discard, acceptUpgrade(call))
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newFakeNode(t)
			node.on("Pipeline", failure)
			client := connectWithTimeouts(t, Config{}, node)
			client.mustAcquire(t, "a", Options{TTL: 3 * time.Second})
			node.on("Pipeline", node.pipeline)
			until(t, "a pipelined call", func() bool {
				time.Sleep(50 * time.Millisecond)
				client.cycle(t)
				return slices.ContainsFunc(node.received("Release"), isPipelined)
			})
		})
	}
}

func TestNoCallWaitsForAnUpgradeThatHangs(t *testing.T) {
	node := newFakeNode(t)
	node.on("Pipeline", hang)
	client := connectWithTimeouts(t, Config{}, node)
	client.cycle(t)
	s := client.firstStream()
	s.locked(func() { equal(t, s.lastID <= 1, true) })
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
		s := acceptUpgrade(call)
		defer s.Close()
		s.next()
		s.send(textFrame, encode(object{"metadata": http.Header{"fencepost-reason": {reason}, "fencepost-outcome": {"not-done"}}}))
		return nil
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
		equal(t, node.await(t, "Release").request.Header.Get("Authorization"), "Bearer "+second)
	}
}

// offlineStream returns a stream without a connection.
func offlineStream(p *pipeline) *stream {
	s := &stream{owner: p, expiry: time.NewTimer(0), open: map[uint32]*operation{}}
	p.streams = append(p.streams, s)
	return s
}

func TestBatchesAreFullButWithinTheLimitsOfANode(t *testing.T) {
	largest := &pb.RenewRequest{Leases: slices.Repeat([]pb.LeaseRef{{Domain: strings.Repeat("a", 255), Token: 1 << 52}}, 1000)}
	for renew, sizes := range map[*pb.RenewRequest][]int{{}: {1000, 1000, 1}, largest: {2, 2, 1}} {
		s := offlineStream(&pipeline{transport: &transport{}})
		for range 1 + sizes[0] + sizes[1] + sizes[2] {
			s.add(&operation{message: pb.Operation{Renew: renew}, done: make(chan struct{})}, renewals)
		}
		s.abandon(s.unsent[0], context.Canceled)
		var batch protobuf.Writer
		for _, size := range sizes {
			equal(t, s.nextBatch(&batch) && len(batch.Data) <= 1<<20, true)
			var request pb.PipelineRequest
			request.Decode(&protobuf.Reader{Data: batch.Data}, len(batch.Data))
			equal(t, len(request.Operations), size)
		}
		equal(t, s.nextBatch(&batch), false)
	}
}

func TestEachOperationOfAStreamTimesOutByItself(t *testing.T) {
	s := offlineStream(&pipeline{transport: &transport{}})
	var ops []*operation
	s.locked(func() {
		s.expiry = s.after(Forever, s.expire)
		for _, timeout := range []time.Duration{time.Hour, time.Millisecond, 50 * time.Millisecond} {
			ops = append(ops, &operation{timeout: timeout, deadline: time.Now().Add(timeout), done: make(chan struct{})})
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
		p.choose(polls, "", nil).add(&operation{}, polls)
	}
	var sizes []int
	for _, each := range slices.Backward(p.streams) {
		sizes = append(sizes, len(each.open))
	}
	equal(t, fmt.Sprint(sizes), "[10000 2000 0]")
}

func TestBurstsUseFewConnectionsAndNeverDelayARenewal(t *testing.T) {
	const burst = 100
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
			count := int64(len(calls))
			for _, each := range client.transport.endpoints.all[0].unary {
				count += each.waiting.Load()
			}
			return count == 3*burst
		})
		client.advance(testTTL / 3)
		until(t, "the renewal", func() bool { return lease.Remaining() == safeTime(testTTL) })
		renewal, busy := node.await(t, "Renew"), connectionsOf(calls)
		equal(t, busy[renewal.request.RemoteAddr], false)
		if isPipelined(renewal) {
			equal(t, len(busy), 2+maxUnary[reads])
		} else {
			equal(t, len(busy), maxUnary[changes]+maxUnary[joins]+maxUnary[reads])
		}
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

func TestOtherCallsNeitherTakeNorCloseTheConnectionOfUnaryRenewals(t *testing.T) {
	node := newFakeNode(t)
	node.on("Pipeline", status(http.StatusNotFound, ""))
	node.on("Verify", noLeader, respondWith(`{}`))
	client := connect(t, Config{}, node)
	lease := client.mustAcquire(t, "a", Options{})
	for range 2 {
		client.advance(testTTL / 3)
		until(t, "the renewal", func() bool { return lease.Remaining() == safeTime(testTTL) })
		_, err := client.Verify(testContext(t), "a", 1)
		must(t, err)
	}
	equal(t, len(connectionsOf(node.received("Renew"))), 1)
}

func TestUnaryPollsGetShorterWhenWaitersTakeTurns(t *testing.T) {
	node := newFakeNode(t)
	node.on("Pipeline", status(http.StatusNotFound, ""))
	node.on("Acquire", queued, grant, queued, noLeader, noLeader, grant)
	client := connect(t, Config{MaxLongPolls: 128}, node)
	client.cycle(t)
	client.transport.endpoints.all[0].unary[polls].waiting.Add(511)
	client.cycle(t)
	for at, want := range map[int]string{1: "4000", 3: "750"} {
		equal(t, node.received("Acquire")[at].request.Header.Get("Connect-Timeout-Ms"), want)
	}
	// Only the second failure of a short poll counts against the node.
	equal(t, len(connectionsOf(node.received("Acquire")[3:5])), 1)
	equal(t, len(connectionsOf(node.received("Acquire")[3:])), 2)
}

// A handoff skips a waiter without an open poll, so the order depends on a poll for each.
func TestUnaryWaitersAllPollUpToTheLimitAndWarnBeyondIt(t *testing.T) {
	for name, each := range map[string]struct{ limit, waiters, polling, warnings int }{
		"default": {0, 500, 500, 0},
		"raised":  {520, 520, 520, 0},
		"beyond":  {3, 5, 3, 1},
	} {
		t.Run(name, func(t *testing.T) {
			var logged strings.Builder
			defer log.SetOutput(log.Writer())
			log.SetOutput(&logged)
			node := newFakeNode(t)
			node.on("Pipeline", status(http.StatusNotFound, ""))
			var joined sync.Map
			node.on("Acquire", func(call *received) object {
				if _, isPoll := joined.LoadOrStore(call.RequestID, true); isPoll {
					return hang(call)
				}
				return queued(call)
			})
			client := connect(t, Config{MaxLongPolls: each.limit, CallTimeout: patience}, node)
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			wait := concurrently(t, each.waiters, func(int) error {
				if _, err := client.Acquire(ctx, "a", Options{Wait: Forever}); !errors.Is(err, context.Canceled) {
					return fmt.Errorf("the wait ended with %v", err)
				}
				return nil
			})
			turns := client.transport.endpoints.all[0].unary[polls]
			until(t, "the polls", func() bool {
				return len(turns.admitted) == each.polling && int(turns.waiting.Load()) == each.waiters-each.polling
			})
			cancel()
			wait()
			equal(t, strings.Count(logged.String(), "raise Config.MaxLongPolls"), each.warnings)
		})
	}
}

func TestTheFirstAcquiresShareTheirProbes(t *testing.T) {
	node := newFakeNode(t)
	client := connect(t, Config{}, node)
	node.on("Get", func(*received) object {
		until(t, "the other probes", func() bool {
			all := client.transport.endpoints
			return all.all[0].unary[probes].waiting.Load() == int64(20-maxUnary[probes]) || all.seenRevision() > 0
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
