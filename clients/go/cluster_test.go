package fencepost

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
	"uuid"

	pb "fencepost.invalid/fencepost/internal/generated"
)

// realNodes describes the nodes that test/suites/clients/go/client.process.test.ts starts.
type realNodes struct {
	// Plain, TLS and Mutual are the gRPC addresses of three clusters. The second requires a bearer token,
	// and the third a client certificate.
	Plain, TLS, Mutual string
	// PlainAPI and TLSAPI are addresses of the HTTP API.
	PlainAPI, TLSAPI string
	// The certificate's subject is CN=alice. The bearer token has the role holder for "billing/".
	CAFile, CertFile, KeyFile, BearerTokenFile string
}

func cluster(t *testing.T) (nodes realNodes) {
	description := os.Getenv("FENCEPOST_TEST_NODES")
	if description == "" {
		t.Skip("needs real nodes: npm test -- test/suites/clients/go")
	}
	must(t, json.Unmarshal([]byte(description), &nodes))
	t.Parallel()
	return nodes
}

func realClient(t *testing.T, endpoint string, config Config) *Client {
	config.Endpoints = []string{endpoint}
	client, err := NewClient(config)
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

func forceRelease(t *testing.T, address string, lease *Lease) {
	body, _ := json.Marshal(object{"domain": lease.Domain, "token": fmt.Sprint(lease.Token), "note": "stuck"})
	got, err := http.Post("http://"+address+"/fencepost.v1.ClusterService/ForceRelease", "application/json", bytes.NewReader(body))
	must(t, err)
	defer got.Body.Close()
	if got.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(got.Body)
		t.Fatalf("ForceRelease got %s: %s", got.Status, text)
	}
}

func TestClusterHandsALeaseToTheNextWaiter(t *testing.T) {
	nodes, ctx := cluster(t), testContext(t)
	first := realClient(t, nodes.Plain, Config{Holder: "Zoë <1>"})
	second := realClient(t, nodes.Plain, Config{Holder: "second"})
	lease, err := first.Acquire(ctx, "handoff", Options{TTL: time.Hour, Metadata: map[string]string{"job": "€"}})
	must(t, err)
	equal(t, lease.Issuer, "fencepost:test")
	equal(t, len(lease.Incarnation), 32)
	equal(t, lease.TTL, time.Hour)

	_, err = second.Acquire(ctx, "handoff", Options{})
	rejection := as[*NotGrantedError](t, err)
	equal(t, rejection.Reason, "held")
	equal(t, rejection.Current.Holder, "Zoë <1>")
	equal(t, rejection.Current.Metadata["job"], "€")
	_, err = second.Acquire(ctx, "handoff", Options{Wait: 300 * time.Millisecond})
	equal(t, as[*NotGrantedError](t, err).Reason, "wait_over")

	next := make(chan int64, 1)
	go second.WithLease(ctx, "handoff", Options{Wait: Forever}, func(_ context.Context, lease *Lease) error {
		next <- lease.Token
		return nil
	})
	var state DomainInfo
	until(t, "the waiter", func() bool {
		state, err = first.Get(ctx, "handoff")
		return err == nil && state.QueueLength == 1
	})
	equal(t, state.Waiters[0].Holder, "second")
	equal(t, state.Lease.GrantedAt, lease.GrantedAt)
	equal(t, state.Left > 0, true)
	verify := func() bool {
		current, err := second.Verify(ctx, "handoff", lease.Token)
		must(t, err)
		return current
	}
	equal(t, verify(), true)
	must(t, lease.Release(ctx))
	equal(t, receive(t, next) > lease.Token, true)
	equal(t, verify(), false)
}

func TestClusterGrantsACrashGrace(t *testing.T) {
	nodes := cluster(t)
	options := Options{CrashGrace: time.Second, Wait: Forever}
	lease, err := realClient(t, nodes.Plain, Config{}).Acquire(testContext(t), "grace", options)
	must(t, err)
	equal(t, lease.crashGrace, options.CrashGrace)
}

func TestClusterConfirmsALifelineOverTLS(t *testing.T) {
	nodes := cluster(t)
	client := realClient(t, nodes.TLS, Config{CAFile: nodes.CAFile, BearerTokenFile: nodes.BearerTokenFile})
	open, confirmed := context.WithCancel(context.Background())
	defer confirmed()
	until(t, "a message", func() bool {
		request := &pb.LifelineRequest{Id: uuid.NewV4().String(), Number: 1, Route: "r"}
		client.transport.readLifeline(open, client.transport.endpoints.all[0], request, func(time.Duration) { confirmed() }, func() {})
		return open.Err() != nil
	})
}

func TestClusterRenewsALeaseUntilItIsForceReleased(t *testing.T) {
	nodes := cluster(t)
	client := realClient(t, nodes.Plain, Config{})
	err := client.WithLease(testContext(t), "forced", Options{TTL: 12 * time.Second}, func(ctx context.Context, lease *Lease) error {
		least := lease.Remaining()
		until(t, "a renewal", func() bool {
			left := lease.Remaining()
			least = min(least, left)
			return left > least
		})
		forceRelease(t, nodes.PlainAPI, lease)
		<-ctx.Done()
		return context.Cause(ctx)
	})
	lost := as[*LostError](t, err)
	equal(t, lost.Reason, "force_released")
	equal(t, lost.Note, "stuck")
}

func TestClusterQueuesManyWaiters(t *testing.T) {
	nodes := cluster(t)
	const domains, waiters = 10, 950
	client, holder := realClient(t, nodes.Plain, Config{}), realClient(t, nodes.Plain, Config{})
	domain := func(at int) string { return fmt.Sprint("many", at%domains) }
	queued := func() (count int) {
		time.Sleep(100 * time.Millisecond)
		for at := range domains {
			state, err := holder.Get(testContext(t), domain(at))
			must(t, err)
			count += state.QueueLength
		}
		return count
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for at := range domains {
		_, err := holder.Acquire(ctx, domain(at), Options{TTL: time.Hour})
		must(t, err)
	}
	wait := concurrently(t, waiters, func(at int) error {
		if _, err := client.Acquire(ctx, domain(at), Options{Wait: Forever}); !errors.Is(err, context.Canceled) {
			return fmt.Errorf("the wait ended with %v", err)
		}
		return nil
	})
	until(t, "all waiters", func() bool { return queued() == waiters })
	cancel()
	wait()
	until(t, "the withdrawals", func() bool { return queued() == 0 })
}

func TestClusterGrantsSlots(t *testing.T) {
	client, ctx := realClient(t, cluster(t).Plain, Config{}), testContext(t)
	for _, slot := range []string{"gpu#0", "gpu#1"} {
		lease, err := client.Acquire(ctx, "gpu", Options{TTL: time.Hour, Slots: 2})
		must(t, err)
		equal(t, lease.Domain, slot)
	}
	for slots, reason := range map[int]string{2: "held", 3: "slots_differ"} {
		_, err := client.Acquire(ctx, "gpu", Options{Slots: slots})
		equal(t, as[*NotGrantedError](t, err).Reason, reason)
	}
}

func TestClusterKeepsAMinimumHold(t *testing.T) {
	client, ctx := realClient(t, cluster(t).Plain, Config{}), testContext(t)
	lease, err := client.Acquire(ctx, "nightly", Options{MinHold: time.Hour, CoolDown: time.Second})
	must(t, err)
	must(t, lease.Release(ctx))
	_, err = client.Acquire(ctx, "nightly", Options{})
	rejection := as[*NotGrantedError](t, err)
	equal(t, rejection.Reason, "cool_down")
	equal(t, rejection.CoolDownLeft > time.Minute, true)
}

func TestClusterReportsInvalidRequests(t *testing.T) {
	_, err := realClient(t, cluster(t).Plain, Config{}).Acquire(testContext(t), "short", Options{TTL: time.Millisecond})
	failure := fails(t, err, "INVALID_REQUEST", "ttl")
	equal(t, failure.Retryable, false)
}

func TestClusterShowsTheLeaderToAnObserver(t *testing.T) {
	client, ctx := realClient(t, cluster(t).Plain, Config{Holder: "candidate"}), testContext(t)
	next, stop := iter.Pull2(client.ObserveLeader(ctx, "scheduler"))
	defer stop()
	observe := func() *LeaseInfo {
		leader, err, ok := next()
		must(t, err)
		equal(t, ok, true)
		return leader
	}
	equal(t, observe(), nil)
	must(t, client.Elect(ctx, "scheduler", Options{TTL: time.Hour}, func(_ context.Context, lease *Lease) error {
		leader := observe()
		equal(t, leader.Token, lease.Token)
		equal(t, leader.Holder, "candidate")
		return nil
	}))
	equal(t, observe(), nil)
}

func TestClusterChecksBearerTokensOverTLS(t *testing.T) {
	nodes, ctx := cluster(t), testContext(t)
	client := realClient(t, nodes.TLS, Config{CAFile: nodes.CAFile, BearerTokenFile: nodes.BearerTokenFile})
	must(t, client.WithLease(ctx, "billing/run", Options{}, func(context.Context, *Lease) error { return nil }))
	_, err := client.Acquire(ctx, "orders/eu", Options{})
	fails(t, err, "PERMISSION_DENIED")
	_, err = realClient(t, nodes.TLS, Config{CAFile: nodes.CAFile, BearerToken: testToken}).Get(ctx, "billing/run")
	fails(t, err, "UNAUTHENTICATED")
	// A stream reports its error in its trailers.
	_, err = observeAll(ctx, client, "orders/", 0)
	fails(t, err, "PERMISSION_DENIED")
}

func TestClusterAcceptsAClientCertificateAndItsRotation(t *testing.T) {
	nodes, ctx := cluster(t), testContext(t)
	// The client starts with a CA that did not sign the node's certificate.
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	install := func(source string) {
		pem, err := os.ReadFile(source)
		must(t, err)
		must(t, os.WriteFile(caFile, pem, 0o600))
	}
	install(nodes.CertFile)
	client := realClient(t, nodes.Mutual, Config{CAFile: caFile, CertFile: nodes.CertFile, KeyFile: nodes.KeyFile})
	_, err := client.Get(ctx, "mutual")
	fails(t, err, CodeUnexpectedAnswer, "check CAFile")
	install(nodes.CAFile)
	must(t, client.WithLease(ctx, "mutual", Options{}, func(context.Context, *Lease) error { return nil }))
}

func TestClusterExplainsAWrongPort(t *testing.T) {
	nodes := cluster(t)
	secure := Config{CAFile: nodes.CAFile}
	const remedy = "use the node's clientAddress (port 7101 by default)"
	for name, each := range map[string]struct {
		endpoint string
		config   Config
		message  string
	}{
		"plaintext to the API":          {nodes.PlainAPI, Config{}, remedy},
		"TLS to the plaintext API":      {nodes.PlainAPI, secure, remedy},
		"TLS to the API with TLS":       {nodes.TLSAPI, secure, remedy},
		"plaintext to the API with TLS": {nodes.TLSAPI, Config{}, "needs TLS"},
		"plaintext to TLS":              {nodes.TLS, Config{}, "needs TLS"},
		"TLS to plaintext":              {"https://" + nodes.Plain, Config{}, "does not use TLS"},
		"the system's CAs":              {"https://" + nodes.TLS, Config{}, "check CAFile"},
		"no client certificate":         {nodes.Mutual, secure, "CertFile"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := realClient(t, each.endpoint, each.config).Acquire(testContext(t), "wrong", Options{Wait: Forever})
			fails(t, err, CodeUnexpectedAnswer, each.message)
		})
	}
}

func TestClusterSharesLeases(t *testing.T) {
	nodes, ctx := cluster(t), testContext(t)
	client, options := realClient(t, nodes.Plain, Config{}), Options{TTL: time.Hour, Shared: true}
	reader, err := client.Acquire(ctx, "shared/a", options)
	must(t, err)
	must(t, client.WithLeases(ctx, []string{"shared/a", "shared/b"}, options, func(_ context.Context, leases []*Lease) error {
		equal(t, leases[0].Token, reader.Token)
		return nil
	}))
	_, err = client.Acquire(ctx, "shared/a", Options{})
	equal(t, as[*NotGrantedError](t, err).Current.Shared, true)
	must(t, reader.Release(ctx))
	_, err = client.Acquire(ctx, "shared/a", Options{})
	must(t, err)
}
