package fencepost

import (
	"context"
	"sync"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// This file keeps a client with one cluster. Later calls use the connections of its probes.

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

// identify learns the cluster of an endpoint.
func (t *transport) identify(ctx context.Context, at *endpoint, domain string, timeout time.Duration) *Error {
	r := probe(domain)
	r.timeout, r.deadline = timeout, time.Now().Add(timeout)
	_, failure := unary[*pb.GetResponse](ctx, t, at, &r)
	if failure != nil && failure != errChooseAgain {
		failure.OutcomeUnknown = false
	}
	return failure
}
