package fencepost

import (
	"context"
	"sync"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// This file keeps a client with one cluster. Its probes leave their connections in the pool, where a stream takes them.

// requireOneCluster compares the endpoints until they have agreed once. Clients that each picked one of two clusters
// would not exclude each other.
func (t *transport) requireOneCluster(ctx context.Context, domain string) error {
	if t.agreed.Load() {
		return nil
	}
	select {
	case t.surveying <- struct{}{}:
		defer func() { <-t.surveying }()
	case <-ctx.Done():
		return contextError(ctx)
	}
	if t.agreed.Load() {
		return nil
	}
	var probes sync.WaitGroup
	for _, each := range t.endpoints.all {
		if !t.endpoints.isOwn(each) {
			probes.Go(func() {
				t.identify(ctx, each, domain, min(max(times.Survey, t.minTimeout), t.callTimeout/4))
			})
		}
	}
	probes.Wait()
	err := t.endpoints.conflict()
	t.agreed.Store(err == nil && ctx.Err() == nil)
	return err
}

// identification is a probe that several calls may wait for.
type identification struct {
	domain  string
	done    chan struct{}
	failure *Error
}

// sharesProbes reports whether a probe outlives its caller's timeout, so that the next caller can wait for it.
// Cancelling an HTTP/1.1 request closes its connection, and a large fleet would then dial faster than the nodes accept.
// Before the first header, any client may belong to one. With one endpoint, only a new connection leaves a frozen node.
func (t *transport) sharesProbes() bool {
	mayBeCrowded := t.endpoints.seenRevision() == 0 || t.endpoints.isCrowded()
	return mayBeCrowded && len(t.addresses) > 1 && !t.inBubble
}

// identify learns the cluster of an endpoint.
func (t *transport) identify(ctx context.Context, at *endpoint, domain string, timeout time.Duration) *Error {
	if !t.sharesProbes() {
		return t.sendProbe(ctx, at, domain, timeout)
	}
	shared := t.sharedProbe(at, domain, timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, silence(timeout))
	defer cancel()
	select {
	case <-shared.done:
	case <-ctx.Done():
		return t.newExchange(ctx, at, probes).broken(ctx.Err())
	}
	if shared.failure == nil || shared.failure == errChooseAgain {
		return shared.failure
	}
	// The probe may have named another call's domain, whose denial says nothing about this one.
	if shared.domain != domain && shared.failure.Code == codePermissionDenied {
		return t.sendProbe(ctx, at, domain, timeout)
	}
	own := *shared.failure
	return &own
}

// sharedProbe returns the endpoint's probe in flight, and starts one if there is none.
func (t *transport) sharedProbe(at *endpoint, domain string, timeout time.Duration) *identification {
	started := &identification{domain: domain, done: make(chan struct{})}
	for !at.identifying.CompareAndSwap(nil, started) {
		if inFlight := at.identifying.Load(); inFlight != nil {
			return inFlight
		}
	}
	go func() {
		started.failure = t.sendProbe(t.liveness.connected, at, domain, max(timeout, times.CrowdedHandshake))
		at.identifying.Store(nil)
		close(started.done)
	}()
	return started
}

func (t *transport) sendProbe(ctx context.Context, at *endpoint, domain string, timeout time.Duration) *Error {
	r := probe(domain)
	r.timeout, r.deadline = timeout, time.Now().Add(timeout)
	_, failure := unary[pb.GetResponse](ctx, t, at, &r)
	if failure != nil && failure != errChooseAgain {
		failure.OutcomeUnknown = false
	}
	return failure
}
