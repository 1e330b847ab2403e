package fencepost

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
)

// patience limits every wait. Even on a very busy machine, only a broken run reaches it.
const patience = time.Minute

// testTTL passes only on the manual clock, so a slow machine cannot lose a lease.
const testTTL = time.Minute

// on makes the scripts respond to successive calls of the method. The last one responds to all further calls.
func (n *fakeNode) on(method string, scripts ...script) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var count atomic.Int64
	n.scripts[method] = func(call *received) object { return scripts[min(int(count.Add(1)), len(scripts))-1](call) }
}

func (n *fakeNode) received(method string) []*received {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(n.calls), func(call *received) bool { return call.method != method })
}

// await returns the first call of the method.
func (n *fakeNode) await(t *testing.T, method string) *received {
	t.Helper()
	until(t, "a call of "+method, func() bool { return len(n.received(method)) > 0 })
	return n.received(method)[0]
}

func leaseOf(domain string, token int64) *pb.Lease {
	return &pb.Lease{Domain: domain, Token: token, TtlMs: toMillis(testTTL)}
}

func grant(call *received) object {
	lease := leaseOf(call.Domain, 101)
	lease.CrashGraceMs = call.CrashGraceMs
	return object{"requestId": call.RequestId, "granted": lease}
}

func renewAll(call *received) object {
	return object{"results": slices.Repeat([]object{{"live": object{}}}, len(call.Leases))}
}

func forceReleased(*received) object {
	return object{"results": []object{{"ended": object{"reason": "END_REASON_FORCE_RELEASED", "by": "ops", "note": "stuck"}}}}
}

func respondWith(text string) script {
	return func(*received) (body object) {
		if err := json.Unmarshal([]byte(text), &body); err != nil {
			panic(err)
		}
		return body
	}
}

var noLeader = failWith("NO_LEADER", "not-done", "retry-delay-ms", "1")

// testClient is a client whose clock moves only when the test says so.
type testClient struct {
	*Client
	clock atomic.Int64
}

// connect returns a client whose attempts never time out, so each script gets exactly the call that it is meant for.
func connect(t *testing.T, config Config, nodes ...*fakeNode) *testClient {
	t.Helper()
	client := connectWithTimeouts(t, config, nodes...)
	client.transport.minTimeout = patience
	return client
}

func connectWithTimeouts(t *testing.T, config Config, nodes ...*fakeNode) *testClient {
	t.Helper()
	for _, node := range nodes {
		config.Endpoints = append(config.Endpoints, node.address)
	}
	resolved, err := config.resolve(environment())
	must(t, err)
	client := &testClient{}
	client.Client = newClient(resolved, func() time.Duration { return time.Duration(client.clock.Load()) })
	client.transport.endpoints.policy.preferred = 0
	t.Cleanup(func() { client.Close() })
	return client
}

// jump moves the clock as a pause does: no timer notices.
func (c *testClient) jump(d time.Duration) { c.clock.Add(int64(d)) }

// advance moves the clock and runs the renewer.
func (c *testClient) advance(d time.Duration) {
	c.jump(d)
	c.renewer.mu.Lock()
	defer c.renewer.mu.Unlock()
	c.renewer.wakeBy(-1)
}

// drain closes the client and waits for all its releases and withdrawals, which Close alone does only for 2 s.
func (c *testClient) drain() {
	c.pending.Wait()
	c.Close()
}

func (c *testClient) mustAcquire(t *testing.T, domain string, options Options) *Lease {
	t.Helper()
	lease, err := c.Acquire(testContext(t), domain, options)
	must(t, err)
	return lease
}

func environment(pairs ...string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		for pair := range slices.Chunk(pairs, 2) {
			if pair[0] == name {
				return pair[1], true
			}
		}
		return "", false
	}
}

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// concurrently starts the calls. Its result waits for them, and fails the test if one has failed.
func concurrently(t *testing.T, count int, call func(at int) error) (wait func()) {
	results := make(chan error, count)
	for at := range count {
		go func() { results <- call(at) }()
	}
	return func() {
		t.Helper()
		for range count {
			must(t, receive(t, results))
		}
	}
}

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

func receive[T any](t *testing.T, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		t.Fatal("timed out waiting for a channel")
	}
	return value
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func is(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

func as[E error](t *testing.T, err error) E {
	t.Helper()
	found, ok := errors.AsType[E](err)
	if !ok {
		t.Fatalf("got %v, want a %T", err, found)
	}
	return found
}

// fails checks the code of an [Error], and parts of its message.
func fails(t *testing.T, err error, code string, parts ...string) *Error {
	t.Helper()
	failure := as[*Error](t, err)
	missing := slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(failure.Message, part) })
	if failure.Code != code || missing {
		t.Fatalf("got %v, want %s with %q", err, code, parts)
	}
	return failure
}
