package fencepost

import (
	"context"
	"slices"
	"sync"
	"time"
)

// maxStreamOperations is a node's limit on the waiting acquires of one stream.
const maxStreamOperations = 10_000

// pipeline assigns the operations of one link to streams. A stream serves one lane at a time, and any lane may take
// an empty one. A program that makes one call at a time therefore has one stream.
type pipeline struct {
	transport *transport
	endpoint  *endpoint
	link      *link

	// mu also guards the streams.
	mu sync.Mutex
	// streams has those that take new operations.
	streams []*stream
	// unaryOnly is true behind a proxy that forwards only the methods on its list.
	unaryOnly bool
}

// roundTrip sends an operation and waits for its outcome.
func (p *pipeline) roundTrip(ctx context.Context, r *rpc, bearer string) outcome {
	timeout := r.timeLeft()
	op := &operation{timeout: timeout, deadline: time.Now().Add(timeout), done: make(chan struct{})}
	op.message = operationOf(r.request)
	p.mu.Lock()
	if p.unaryOnly {
		p.mu.Unlock()
		return outcome{err: errNoStream}
	}
	s := p.choose(r.lane, bearer)
	s.add(op, r.lane)
	p.mu.Unlock()

	select {
	case <-op.done:
	case <-ctx.Done():
		s.locked(func() { s.abandon(op, ctx.Err()) })
	}
	return op.outcome
}

// choose returns the stream for an operation. It needs the mutex.
func (p *pipeline) choose(l lane, bearer string) *stream {
	// A stream keeps the identity of its start.
	if len(p.streams) > 0 && p.streams[0].bearer != bearer {
		for _, each := range slices.Clone(p.streams) {
			each.retire()
		}
	}
	var empty *stream
	for _, each := range p.streams {
		switch {
		case each.lane == l && len(each.open) < maxStreamOperations:
			return each
		case len(each.open) == 0:
			empty = each
		}
	}
	if empty != nil {
		return empty
	}
	return p.openStream(bearer)
}

// retireSilent makes the lane's further operations use a new stream, because a proxy may have tied the current one to a
// node that hangs.
func (p *pipeline) retireSilent(l lane) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, each := range slices.Clone(p.streams) {
		if each.lane == l {
			each.retireSilent()
		}
	}
}
