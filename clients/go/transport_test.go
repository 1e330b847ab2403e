package fencepost

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
)

func TestTheClientMovesToTheLeader(t *testing.T) {
	nodes := []*fakeNode{newFakeNode(t), newFakeNode(t), newFakeNode(t)}
	for at, node := range nodes {
		node.on("Get", func(*received) object {
			return object{"header": pb.ResponseHeader{Incarnation: "first", NodeID: "abc"[at : at+1], LeaderID: "c"}}
		})
	}
	client := connect(t, Config{}, nodes...)
	until(t, "calls at the leader", func() bool {
		_, err := client.Get(testContext(t), "a")
		must(t, err)
		return len(nodes[2].received("Get")) > 5+len(nodes[0].received("Get"))+len(nodes[1].received("Get"))
	})
}

func TestAFailureAbandonsTheIdleConnections(t *testing.T) {
	for name, failure := range map[string]script{"silence": hang, "no leader": noLeader} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newFakeNode(t)
			client := connectWithTimeouts(t, Config{}, node)
			// Concurrent calls leave several connections, as if to one node behind a load balancer.
			node.on("Get", func(*received) object {
				for len(node.received("Get")) < 3 {
					time.Sleep(time.Millisecond)
				}
				return object{}
			})
			var calls sync.WaitGroup
			for range 3 {
				calls.Go(func() {
					client.Get(testContext(t), "a")
				})
			}
			calls.Wait()
			node.on("Verify", failure, respondWith(`{"current": {}}`))
			current, err := client.Verify(testContext(t), "a", 1)
			must(t, err)
			equal(t, current, true)
			retry := node.received("Verify")[1].request.RemoteAddr
			equal(t, slices.ContainsFunc(node.received("Get"), func(call *received) bool { return call.request.RemoteAddr == retry }), false)
		})
	}
}

func TestAnOlderIncarnationIsIgnored(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", func(call *received) object {
		body := grant(call)
		body["header"] = pb.ResponseHeader{Incarnation: "older", Revision: 99, NodeID: "n1"}
		return body
	})
	_, err := connect(t, Config{}, node).Acquire(testContext(t), "a", Options{})
	fails(t, err, CodeOldCluster, "stop that node")
}

func fromOtherCluster(*received) object {
	return object{"header": pb.ResponseHeader{Cluster: "other", Incarnation: "other", Revision: 900, NodeID: "n1"}}
}

func TestEndpointsOfTwoClustersGetNoAcquire(t *testing.T) {
	own, foreign := newFakeNode(t), newFakeNode(t)
	foreign.on("Get", fromOtherCluster)
	_, err := connect(t, Config{}, own, foreign).Acquire(testContext(t), "a", Options{})
	fails(t, err, CodeUnexpectedAnswer, "two clusters, test and other")
	equal(t, len(own.received("Acquire"))+len(foreign.received("Acquire")), 0)
}

func TestARunningClientIgnoresAnotherClusterAndFollowsARestore(t *testing.T) {
	own, foreign := newFakeNode(t), newFakeNode(t)
	foreign.on("Get", noLeader, fromOtherCluster)
	own.on("Acquire", func(call *received) object {
		if len(foreign.received("Get")) < 2 {
			return noLeader(call)
		}
		body := grant(call)
		body["header"] = pb.ResponseHeader{Cluster: "test", Incarnation: "restored", Revision: 200, NodeID: "n1"}
		return body
	})
	equal(t, connect(t, Config{}, own, foreign).mustAcquire(t, "a", Options{}).Incarnation, "restored")
	equal(t, len(foreign.received("Acquire")), 0)
}

func TestADroppedClientIsClosedUnlessItHoldsALease(t *testing.T) {
	node := newFakeNode(t)
	drop := func(release bool) context.Context {
		client, err := NewClient(Config{Endpoints: []string{node.URL}})
		must(t, err)
		lease, err := client.Acquire(context.Background(), "a", Options{})
		must(t, err)
		if release {
			must(t, lease.Release(context.Background()))
		}
		return client.open
	}
	holding, idle := drop(false), drop(true)
	until(t, "the close", func() bool {
		runtime.GC()
		return idle.Err() != nil
	})
	must(t, holding.Err())
}

func TestSilenceIsNotTheCallersDeadline(t *testing.T) {
	node := newFakeNode(t)
	node.on("Get", hang)
	_, err := connect(t, Config{CallTimeout: 100 * time.Millisecond}, node).Acquire(testContext(t), "a", Options{})
	failure := fails(t, err, CodeUnreachable, node.Listener.Addr().String(), "no response within")
	equal(t, failure.Retryable, true)
	equal(t, failure.OutcomeUnknown, false)
	equal(t, errors.Is(err, context.DeadlineExceeded), false)
}

func status(code int, location string) script {
	return func(call *received) object {
		call.writer.Header().Set("Location", location)
		http.Error(call.writer, "a page", code)
		return nil
	}
}

func TestAGatewayErrorIsRetried(t *testing.T) {
	node := newFakeNode(t)
	node.on("Get", status(http.StatusBadGateway, ""), respondWith(`{}`))
	_, err := connect(t, Config{}, node).Get(testContext(t), "a")
	must(t, err)
}

func TestAnotherServiceIsReportedOrSkipped(t *testing.T) {
	target := newFakeNode(t)
	for message, respond := range map[string]script{
		"HTTP status 404":             status(http.StatusNotFound, ""),
		"HTTP status 307":             status(http.StatusTemporaryRedirect, target.URL+"/Get"),
		"not one of a Fencepost node": respondWith(`{"header": {}}`),
	} {
		other := newFakeNode(t)
		other.on("Get", respond)
		_, err := connect(t, Config{}, other).Get(testContext(t), "a")
		fails(t, err, CodeUnexpectedAnswer, message)
		_, err = connect(t, Config{}, other, newFakeNode(t)).Get(testContext(t), "a")
		must(t, err)
	}
	equal(t, len(target.received("Get")), 0)
}

func TestTLSSettingsAreUsed(t *testing.T) {
	server := httptest.NewTLSServer(&fakeNode{})
	defer server.Close()
	roots := server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	config := Config{Endpoints: []string{server.Listener.Addr().String()}, TLS: &tls.Config{RootCAs: roots}}
	_, err := connect(t, config).Get(testContext(t), "a")
	must(t, err)
}

func TestABearerTokenFileIsRotated(t *testing.T) {
	node := newFakeNode(t)
	file := filepath.Join(t.TempDir(), "token")
	second := "fpbt_" + strings.Repeat("b", 43)
	must(t, os.WriteFile(file, []byte(testToken+"\n"), 0o600))
	client := connect(t, Config{BearerTokenFile: file}, node)
	client.transport.bearer.reuse = 0
	for _, step := range [][2]string{{testToken, testToken}, {"truncated", testToken}, {second, second}} {
		must(t, os.WriteFile(file, []byte(step[0]), 0o600))
		_, err := client.Get(testContext(t), "a")
		must(t, err)
		calls := node.received("Get")
		equal(t, calls[len(calls)-1].request.Header.Get("Authorization"), "Bearer "+step[1])
	}
}

// watchStream sends the messages of a watch, and then its last envelope.
func watchStream(end string, messages ...string) script {
	return func(call *received) object {
		write := func(flags byte, data []byte) {
			call.writer.Write(append(binary.BigEndian.AppendUint32([]byte{flags}, uint32(len(data))), data...))
		}
		for _, message := range messages {
			write(0, encode(withDefaultHeader(respondWith(message)(call))))
		}
		write(endOfStreamFlag, []byte(end))
		return nil
	}
}

func TestObserveLeaderFollowsHandoffsAndBrokenStreams(t *testing.T) {
	node := newFakeNode(t)
	node.on("Get", respondWith(`{}`), respondWith(`{}`), respondWith(`{"domain": {"lease": {"domain": "a", "token": "9"}}}`))
	node.on("Watch",
		watchStream(`{"error": {}, "metadata": {"fencepost-reason": ["NO_LEADER"], "retry-delay-ms": ["1"]}}`,
			`{"progress": {}}`,
			`{"events": {"events": [
				{"revision": "1", "granted": {"domain": "a", "token": "1"}},
				{"revision": "2", "granted": {"domain": "ab", "token": "2"}},
				{"revision": "3", "ended": {"lease": {"domain": "ab", "token": "2"}}},
				{"revision": "4", "ended": {"lease": {"domain": "a", "token": "1"}}},
				{"revision": "4", "granted": {"domain": "a", "token": "4"}},
				{"revision": "5", "ended": {"lease": {"domain": "a", "token": "4"}, "reason": 99}}]}}`),
		watchStream(`{}`, `{"compacted": {}}`),
		watchStream(`{"error": {"message": "no role"}, "metadata": {"fencepost-reason": ["PERMISSION_DENIED"]}}`))
	var tokens []int64
	var last error
	for leader, err := range connect(t, Config{}, node).ObserveLeader(testContext(t), "a") {
		if last = err; leader != nil {
			tokens = append(tokens, leader.Token)
		} else if err == nil {
			tokens = append(tokens, 0)
		}
	}
	if want := []int64{0, 1, 4, 0, 9}; !slices.Equal(tokens, want) {
		t.Fatalf("got %v, want %v", tokens, want)
	}
	fails(t, last, "PERMISSION_DENIED", "no role")
	equal(t, node.await(t, "Watch").StartRevision, 101)
}

func TestObserveLeaderEndsWithItsContextOrItsClient(t *testing.T) {
	node := newFakeNode(t)
	node.on("Watch", hang)
	client := connect(t, Config{}, node)
	ctx, cancel := context.WithCancel(testContext(t))
	defer cancel()
	for _, err := range client.ObserveLeader(ctx, "a") {
		must(t, err)
		cancel()
	}
	var last error
	for _, last = range client.ObserveLeader(testContext(t), "a") {
		client.Close()
	}
	equal(t, last, ErrClosed)
}
