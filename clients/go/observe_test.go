package fencepost

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
)

// observeAll returns the observed changes as "revision:domain", and the error that ended them.
func observeAll(ctx context.Context, client *Client, prefix string, from int64) (string, error) {
	var seen []string
	for observation, err := range client.Observe(ctx, prefix, from) {
		if err != nil {
			return strings.Join(seen, " "), err
		}
		for _, change := range observation.Changes {
			seen = append(seen, fmt.Sprint(change.Revision, ":", change.Domain))
		}
	}
	return strings.Join(seen, " "), nil
}

// changed returns a message of a watch that has one change, and is complete up to a revision.
func changed(domain string, revision, complete int) string {
	return fmt.Sprintf(`{"header": {"nodeId": "n1", "cluster": "test", "incarnation": "first", "revision": "%d"},
		"events": {"events": [{"revision": "%d", "queueChanged": {"domain": %q}}]}}`, complete, revision, domain)
}

func TestObserveResumesAfterTheLastCompleteRevision(t *testing.T) {
	t.Parallel()
	first, second := newFakeNode(t), newFakeNode(t)
	compacted := watchStream(nil, `{"compacted": {}}`)
	first.on("Watch", compacted, watchStream(nil, changed("b", 8, 7), changed("c", 8, 8)))
	second.on("Watch", watchStream(nil, changed("a", 7, 7), changed("b", 8, 7)), compacted)
	seen, err := observeAll(testContext(t), connect(t, Config{}, first, second).Client, "", 5)
	equal(t, seen, "7:a 8:b 8:c")
	fails(t, err, CodeCompacted, "revision 9", "too old")
	equal(t, first.received("Watch")[1].StartRevision, 8)
}

func TestObserveReportsWhatItCannotResume(t *testing.T) {
	t.Parallel()
	for code, next := range map[string]script{
		CodeCompacted:        watchStream(nil, changed("a", 7, 7), strings.Replace(changed("b", 8, 8), "first", "second", 1)),
		CodeUnexpectedAnswer: watchStream(nil, changed("a", 7, 7), changed("a", 7, 7)),
		CodeUnreachable:      watchStream(nil, changed("a", 7, 7)),
	} {
		node := newFakeNode(t)
		node.on("Watch", next, drop)
		seen, err := observeAll(testContext(t), connect(t, Config{CallTimeout: 100 * time.Millisecond}, node).Client, "", 0)
		equal(t, seen, "7:a")
		fails(t, err, code)
	}
}

func TestWatchesLeaveStreamsForTheLeases(t *testing.T) {
	t.Parallel()
	const proxyLimit = 100
	node := newFakeNode(t, grpc.MaxConcurrentStreams(proxyLimit))
	node.on("Watch", watchStream(hang, changed("a", 7, 7)))
	client := connect(t, Config{}, node)
	ctx, stop := context.WithCancel(testContext(t))
	var working atomic.Int64
	wait := concurrently(t, proxyLimit+1, func(int) error {
		for _, err := range client.Observe(ctx, "", 0) {
			if err != nil {
				return err
			}
			working.Add(1)
		}
		return nil
	})
	until(t, "all watches", func() bool { return working.Load() > proxyLimit })
	client.mustAcquire(t, "orders", Options{})
	watchesOn := map[string]int{}
	for _, call := range node.received("Watch") {
		if watchesOn[call.connection()]++; watchesOn[call.connection()] > proxyLimit/2 {
			t.Fatal("the watches have taken most streams of a connection")
		}
	}
	stop()
	wait()
}
