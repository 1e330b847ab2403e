package fencepost

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

var errMoved = errors.New("the node is silent or has no leader, and another node has one")

// liveness makes the checks that the connection policy asks for, and moves the calls and watches that it names.
type liveness struct {
	transport *transport
	// connected ends after the releases of [Client.Close].
	connected context.Context
	ticking   sync.WaitGroup
}

// track returns a context that ends with errMoved if the request must move. The caller must call untrack.
func (l *liveness) track(ctx context.Context, to *endpoint, request any) (_ context.Context, untrack func()) {
	// A single endpoint gets no checks, which saves the context. In a bubble, the ticks say nothing about a node.
	if len(l.transport.addresses) == 1 || l.transport.inBubble {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	set := l.transport.endpoints
	set.mu.Lock()
	defer set.mu.Unlock()
	to.waiting[&cancel] = request
	if set.policy.beganWaiting(to.at) {
		l.start()
	}
	return ctx, func() {
		cancel(nil)
		set.mu.Lock()
		defer set.mu.Unlock()
		delete(to.waiting, &cancel)
		set.policy.endedWaiting(to.at)
	}
}

// start needs the mutex of [endpoints].
func (l *liveness) start() {
	if l.connected.Err() == nil {
		l.ticking.Add(1)
		go l.run()
	}
}

func (l *liveness) run() {
	defer l.ticking.Done()
	ctx, cancel := context.WithCancel(l.connected)
	defer cancel()
	// A new client may belong to a large fleet that is starting. Its checks would then keep the nodes from responding.
	select {
	case <-l.transport.endpoints.met.Done():
	case <-ctx.Done():
	}
	for again := true; again; again = ctx.Err() == nil && l.tick(ctx) {
		sleep(ctx, livenessTick)
	}
}

// awaitStop waits for the last tick, after connected has ended.
func (l *liveness) awaitStop() {
	// Taking the mutex also waits for a start that has not seen that end.
	if ask(l.transport.endpoints, func(p *connectionPolicy, _ time.Duration) bool { return p.isTicking }) {
		l.ticking.Wait()
	}
}

// tick reports whether another tick must follow.
func (l *liveness) tick(ctx context.Context) bool {
	set := l.transport.endpoints
	set.mu.Lock()
	defer set.mu.Unlock()
	checks, again := set.policy.tick()
	for _, each := range checks {
		go l.check(ctx, set.all[each.at], set.all[each.quiet].readableDomain())
	}
	return again
}

func (l *liveness) check(ctx context.Context, to *endpoint, domain string) {
	leader := l.askForLeader(ctx, to, domain)
	set := l.transport.endpoints
	set.mu.Lock()
	defer set.mu.Unlock()
	for _, from := range set.policy.checked(to.at, leader) {
		for move := range set.all[from].waiting {
			(*move)(errMoved)
		}
	}
}

// askForLeader makes a local Verify, which is the cheapest call with a header. It returns "" after a failure.
func (l *liveness) askForLeader(ctx context.Context, at *endpoint, domain string) string {
	if l.transport.bearerCallback.await(ctx, times.LivenessCheck) != nil {
		return ""
	}
	x := l.transport.newExchange(ctx, at, probes)
	defer x.finish()
	x.keepsEndpoint = true
	request := &pb.VerifyRequest{Lease: &pb.LeaseRef{Domain: domain, Token: 1}, Freshness: pb.Freshness_FRESHNESS_LOCAL}
	var got pb.VerifyResponse
	if x.invoke("Verify", request, &got, times.LivenessCheck) != nil {
		return ""
	}
	// A node without a leader must not erase the known leader.
	if got.Header.GetLeaderId() == "" {
		x.report(nil)
		return ""
	}
	if x.checkHeader(got.Header) != nil {
		return ""
	}
	return got.Header.LeaderId
}

// readableDomain returns a domain that every role for one of the waiting requests may read.
func (e *endpoint) readableDomain() (name string) {
	for _, request := range e.waiting {
		name, _, _ = strings.Cut(subjectOf(request), "#")
		break
	}
	if name == "" || strings.HasSuffix(name, "/") {
		name += "x"
	}
	return name
}

// subjectOf returns the domain or prefix of a request.
func subjectOf(request any) string {
	switch request := request.(type) {
	case *pb.AcquireRequest:
		return request.Domain
	case *pb.WithdrawRequest:
		return request.Domain
	case *pb.ReleaseRequest:
		return request.Lease.Domain
	case *pb.RenewRequest:
		return request.Leases[0].Domain
	case *pb.GetRequest:
		return request.Domain
	case *pb.VerifyRequest:
		return request.Lease.Domain
	case *pb.ListRequest:
		return request.Prefix
	case *pb.WatchRequest:
		return request.Prefix
	}
	return ""
}
