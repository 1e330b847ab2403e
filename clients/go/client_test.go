package fencepost

import (
	"context"
	"runtime/pprof"
	"strings"
	"testing"
	"time"
)

func TestCloseLeavesNothingRunning(t *testing.T) {
	nodes := []*fakeNode{newFakeNode(t), newFakeNode(t)}
	for _, node := range nodes {
		node.on("Lifeline", confirmThen(hang))
	}
	var client *testClient
	// Each goroutine that the client starts inherits the label.
	pprof.Do(context.Background(), pprof.Labels("owner", "the closed client"), func(context.Context) {
		client = connect(t, Config{}, nodes...)
		client.mustAcquire(t, "a", Options{CrashGrace: time.Second, ProgressTimeout: time.Hour})
		client.Close()
	})
	until(t, "the end of the client's goroutines", func() bool {
		var profile strings.Builder
		must(t, pprof.Lookup("goroutine").WriteTo(&profile, 1))
		return !strings.Contains(profile.String(), "the closed client")
	})
	client.lifeline.mu.Lock()
	defer client.lifeline.mu.Unlock()
	if idle := client.lifeline.idle; idle != nil && idle.Stop() {
		t.Error("the lifeline's timer still runs")
	}
}
