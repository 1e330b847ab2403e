package fencepost

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// maxStreamOperations is a node's limit on the waiting acquires of one stream.
	maxStreamOperations = 10_000
	// upgradePause is the time between a failed upgrade and the next. It doubles until a stream has worked.
	upgradePause    = time.Second
	maxUpgradePause = 30 * time.Second
)

// errNoStream means that an operation was not sent, and needs a unary call.
var errNoStream = errors.New("the endpoint has no stream")

// pipeline assigns the operations for one endpoint to streams. A stream serves one lane at a time, and any lane may take
// an empty one. A program that makes one call at a time therefore has one stream.
type pipeline struct {
	transport *transport
	endpoint  *endpoint

	// mu also guards the streams.
	mu sync.Mutex
	// streams has those that take new operations.
	streams []*stream
	// proven is true if a stream has delivered a result since the last failed upgrade.
	proven bool
	// fallback is true if the last upgrade failed or is slow. No operation then waits for a handshake.
	fallback  bool
	upgradeAt time.Time
	pause     time.Duration
}

// roundTrip sends an operation and waits for its outcome. A new stream takes its connection from pool.
func (p *pipeline) roundTrip(ctx context.Context, r *rpc, pool *http.Transport) outcome {
	timeout, bearer := r.timeLeft(), p.transport.bearerToken()
	op := &operation{timeout: timeout, deadline: time.Now().Add(timeout), done: make(chan struct{})}
	op.message = operationOf(r.request)
	p.mu.Lock()
	s := p.choose(r.lane, bearer, pool)
	if s == nil {
		p.mu.Unlock()
		return outcome{err: errNoStream}
	}
	s.add(op, r.lane)
	p.mu.Unlock()

	select {
	case <-op.done:
	case <-ctx.Done():
		s.locked(func() { s.abandon(op, ctx.Err()) })
	}
	return op.outcome
}

// choose returns the stream for an operation, or nil for a unary call. It needs the mutex.
func (p *pipeline) choose(l lane, bearer string, pool *http.Transport) *stream {
	// A stream keeps the identity of its handshake.
	if len(p.streams) > 0 && p.streams[0].bearer != bearer {
		p.retireStreams()
	}
	var empty *stream
	upgrading := false
	for _, each := range p.streams {
		switch {
		case p.fallback && !each.upgraded:
			upgrading = true
		case each.lane == l && len(each.open) < maxStreamOperations:
			return each
		case len(each.open) == 0:
			empty = each
		}
	}
	switch {
	case empty != nil:
		return empty
	case !p.fallback:
		return p.openStream(bearer, pool)
	case !upgrading && time.Now().After(p.upgradeAt):
		p.openStream(bearer, pool)
	}
	return nil
}

// upgradeFailed needs the mutex.
func (p *pipeline) upgradeFailed() {
	p.proven, p.fallback = false, true
	// Streams that fail together count once.
	if now := time.Now(); now.After(p.upgradeAt) {
		p.pause = min(max(2*p.pause, upgradePause), maxUpgradePause)
		p.upgradeAt = now.Add(p.pause)
	}
}

// fallBackUnlessProven follows a silence, because a proxy may accept the upgrade and then forward nothing.
func (p *pipeline) fallBackUnlessProven() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.proven && slices.ContainsFunc(p.streams, func(s *stream) bool { return s.dialed }) {
		p.upgradeFailed()
	}
}

// isUpgrading reports whether the lane's operations wait for a handshake.
func (p *pipeline) isUpgrading(l lane) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.fallback && slices.ContainsFunc(p.streams, func(s *stream) bool { return s.lane == l && !s.upgraded })
}

// hasStream needs the mutex.
func (p *pipeline) hasStream() bool {
	return slices.ContainsFunc(p.streams, func(s *stream) bool { return s.upgraded })
}

// reportStreams tells the connection policy of a new stream, or of the end of the last one. It needs the mutex.
func (p *pipeline) reportStreams() {
	hasStream, at := p.hasStream(), p.endpoint.at
	p.transport.endpoints.tell(func(policy *connectionPolicy, now time.Duration) {
		if hasStream {
			policy.connected(now, at)
		} else {
			policy.disconnected(at)
		}
	})
}

func (p *pipeline) hasFallenBack() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fallback
}

// retire makes further operations use new connections. Each current stream closes when no caller waits for it.
func (p *pipeline) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.retireStreams()
}

func (p *pipeline) retireStreams() {
	for _, each := range slices.Clone(p.streams) {
		each.retire()
	}
}
