package fencepost

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	pb "fencepost.invalid/fencepost/internal/generated"
)

func TestTheClientMovesToTheLeader(t *testing.T) {
	nodes := []*fakeNode{newFakeNode(t), newFakeNode(t), newFakeNode(t)}
	for at, node := range nodes {
		node.on("Get", func(*received) object {
			return object{"header": &pb.ResponseHeader{Incarnation: "first", NodeId: "abc"[at : at+1], LeaderId: "c"}}
		})
	}
	client := connect(t, Config{}, nodes...)
	until(t, "calls at the leader", func() bool {
		_, err := client.Get(testContext(t), "a")
		must(t, err)
		return len(nodes[2].received("Get")) > 5+len(nodes[0].received("Get"))+len(nodes[1].received("Get"))
	})
}

func TestAFailureReplacesTheConnection(t *testing.T) {
	for name, failure := range map[string]script{"silence": hang, "no leader": noLeader, "a close": drop} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node := newFakeNode(t)
			node.on("Verify", failure, respondWith(`{"current": {}}`))
			current, err := connectWithTimeouts(t, Config{}, node).Verify(testContext(t), "a", 1)
			must(t, err)
			equal(t, current, true)
			equal(t, len(connectionsOf(node.received("Verify"))) > 1, true)
		})
	}
}

func TestTheCallersContextTellsTheNodeNothing(t *testing.T) {
	node := newFakeNode(t)
	node.on("Watch", watchStream(failWith(codePermissionDenied, "not-done")))
	ctx := metadata.AppendToOutgoingContext(testContext(t), "authorization", "for another service")
	_, err := observeAll(ctx, connect(t, Config{}, node).Client, "a", 0)
	fails(t, err, codePermissionDenied)
	equal(t, node.await(t, "Watch").header("authorization"), "")
	equal(t, node.await(t, "Watch").timeout, 0)
}

func TestAnOlderIncarnationIsIgnored(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", func(call *received) object {
		body := grant(call)
		body["header"] = &pb.ResponseHeader{Incarnation: "older", Revision: 99, NodeId: "n1"}
		return body
	})
	_, err := connect(t, Config{}, node).Acquire(testContext(t), "a", Options{})
	fails(t, err, CodeOldCluster, "stop that node")
}

func fromOtherCluster(*received) object {
	return object{"header": &pb.ResponseHeader{Cluster: "other", Incarnation: "other", Revision: 900, NodeId: "n1"}}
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
		body["header"] = &pb.ResponseHeader{Cluster: "test", Incarnation: "restored", Revision: 200, NodeId: "n1"}
		return body
	})
	equal(t, connect(t, Config{}, own, foreign).mustAcquire(t, "a", Options{}).Incarnation, "restored")
	equal(t, len(foreign.received("Acquire")), 0)
}

func TestADroppedClientIsClosedUnlessItHoldsALease(t *testing.T) {
	node := newFakeNode(t)
	drop := func(release bool) context.Context {
		client, err := NewClient(Config{Endpoints: []string{node.address}})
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

func TestAGatewayErrorIsRetried(t *testing.T) {
	node := newFakeNode(t)
	node.on("Get", proxyError(codes.Unavailable), respondWith(`{}`))
	_, err := connect(t, Config{}, node).Get(testContext(t), "a")
	must(t, err)
}

func TestAnotherServiceIsReportedOrSkipped(t *testing.T) {
	for message, respond := range map[string]script{
		"(Unimplemented): check that this is a node's clientAddress": proxyError(codes.Unimplemented),
		"not one of a Fencepost node":                                respondWith(`{"header": {}}`),
	} {
		other := newFakeNode(t)
		other.on("Get", respond)
		_, err := connect(t, Config{}, other).Get(testContext(t), "a")
		fails(t, err, CodeUnexpectedAnswer, message)
		_, err = connect(t, Config{}, other, newFakeNode(t)).Get(testContext(t), "a")
		must(t, err)
	}
}

func TestTLSSettingsAreUsed(t *testing.T) {
	web := httptest.NewTLSServer(http.NotFoundHandler())
	defer web.Close()
	node := newFakeNode(t, grpc.Creds(credentials.NewServerTLSFromCert(&web.TLS.Certificates[0])))
	secure := &tls.Config{RootCAs: web.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
	_, err := connect(t, Config{TLS: secure}, node).Get(testContext(t), "a")
	must(t, err)
}

func TestATLSProxyWithoutHTTP2IsExplained(t *testing.T) {
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	web.TLS = &tls.Config{NextProtos: []string{}}
	web.StartTLS()
	defer web.Close()
	secure := &tls.Config{RootCAs: web.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs}
	_, err := connect(t, Config{Endpoints: []string{web.URL}, TLS: secure}).Get(testContext(t), "a")
	fails(t, err, CodeUnexpectedAnswer, "forwards HTTP/2")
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
		equal(t, calls[len(calls)-1].header("authorization"), "Bearer "+step[1])
	}
}

// watchStream sends the messages of a watch, and then runs end, unless that is nil.
func watchStream(end script, messages ...string) script {
	return func(call *received) object {
		for _, message := range messages {
			call.send(respondWith(message)(call))
		}
		if end == nil {
			return nil
		}
		return end(call)
	}
}

func TestObserveLeaderFollowsHandoffsAndBrokenStreams(t *testing.T) {
	node := newFakeNode(t)
	node.on("Get", respondWith(`{}`), respondWith(`{}`), respondWith(`{"domain": {"lease": {"domain": "a", "token": "9"}}}`))
	node.on("Watch",
		watchStream(noLeader,
			`{"progress": {}}`,
			`{"events": {"events": [
				{"revision": "1", "granted": {"domain": "a", "token": "1"}},
				{"revision": "2", "granted": {"domain": "ab", "token": "2"}},
				{"revision": "3", "ended": {"lease": {"domain": "ab", "token": "2"}}},
				{"revision": "4", "ended": {"lease": {"domain": "a", "token": "1"}}},
				{"revision": "4", "granted": {"domain": "a", "token": "4"}},
				{"revision": "5", "ended": {"lease": {"domain": "a", "token": "4"}, "reason": 99}}]}}`),
		watchStream(nil, `{"compacted": {}}`),
		watchStream(failWith(codePermissionDenied, "not-done")))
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
	fails(t, last, "PERMISSION_DENIED", "the node's message")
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
