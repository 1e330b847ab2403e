package fencepost

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
)

// grpcGo are the traits of this transport. A link that has failed is replaced, so gRPC's own backoff delays no call.
var grpcGo = traits{redials: false}

type endpoint struct {
	address string
	// at is the endpoint's number in the policy.
	at int
	// turns has a limiter for each lane of [maxUnary].
	turns [laneCount]*limiter
	// sharingWatches counts the watches on the endpoint's links, and ownLinks those that have ever needed their own.
	sharingWatches atomic.Int32
	ownLinks       atomic.Uint32

	// The mutex of [endpoints] guards the other fields.
	cluster string
	// link takes the next attempt, unless it is nil.
	link *link
	// turn is that of the next link. After a failure, it starts at the name's next IP address.
	turn uint32
	// waiting has the request of each call and watch.
	waiting map[*context.CancelCauseFunc]any
}

// endpoints has the connection policy, and keeps the client with one cluster.
type endpoints struct {
	all      []*endpoint
	liveness *liveness
	started  time.Time
	// met ends with the first header, which tells the size of the fleet.
	met     context.Context
	markMet context.CancelFunc

	// The mutex of a [pipeline] may be held while mu is taken, but not the other way round.
	mu     sync.Mutex
	policy *connectionPolicy
	// cluster is the name in the first response. A restore keeps it.
	cluster     string
	incarnation string
	revision    int64
	isClosed    bool
}

func newEndpoints(t *transport) *endpoints {
	policy := newConnectionPolicy(len(t.addresses), grpcGo, rand.Float64)
	set := &endpoints{liveness: &t.liveness, started: time.Now(), policy: policy}
	set.met, set.markMet = context.WithCancel(context.Background())
	for at, address := range t.addresses {
		each := &endpoint{address: address, at: at, waiting: map[*context.CancelCauseFunc]any{}}
		for l, limit := range maxUnary {
			each.turns[l] = newLimiter(limit)
		}
		set.all = append(set.all, each)
	}
	return set
}

// now returns the time of the policy.
func (s *endpoints) now() time.Duration { return time.Since(s.started) }

// tell gives the policy an event.
func (s *endpoints) tell(event func(p *connectionPolicy, now time.Duration)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	event(s.policy, s.now())
}

// ask gives the policy an event, and returns its action.
func ask[Action any](s *endpoints, event func(p *connectionPolicy, now time.Duration) Action) Action {
	s.mu.Lock()
	defer s.mu.Unlock()
	return event(s.policy, s.now())
}

func (s *endpoints) choose(l lane) *endpoint {
	return s.all[ask(s, func(p *connectionPolicy, now time.Duration) int { return p.choose(now, l == renewals) })]
}

func (s *endpoints) spread() time.Duration {
	return ask(s, func(p *connectionPolicy, _ time.Duration) time.Duration { return p.spread() })
}

func (s *endpoints) awaitsHandshakes() bool {
	return ask(s, func(p *connectionPolicy, _ time.Duration) bool { return p.awaitsHandshakes() })
}

// seenRevision returns the highest revision in any header, or 0 before the first header.
func (s *endpoints) seenRevision() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revision
}

// learn records the header of a response. A header with another incarnation and a lower revision comes from a
// superseded cluster, whose tokens are stale. The result is then an error, and the response must be ignored.
func (s *endpoints) learn(from *endpoint, h *pb.ResponseHeader) *Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	from.cluster, s.cluster = h.Cluster, cmp.Or(s.cluster, h.Cluster)
	if failure := s.rejectForeign(from); failure != nil {
		return failure
	}
	if h.Incarnation != "" {
		if h.Incarnation != s.incarnation && h.Revision < s.revision {
			s.policy.failed(s.now(), from.at, wrongCluster)
			return &Error{Code: CodeOldCluster, OutcomeUnknown: true, Message: fmt.Sprintf(
				"%s (node %s) belongs to incarnation %s, which is older than incarnation %s: "+
					"stop that node, or remove it from the endpoints", from.address, h.NodeId, h.Incarnation, s.incarnation)}
		}
		s.incarnation, s.revision = h.Incarnation, max(s.revision, h.Revision)
	}
	s.markMet()
	if s.policy.heard(from.at, h.NodeId, h.LeaderId, fromMillis(h.PaceMs)) {
		s.liveness.start()
	}
	return nil
}

// isOwn reports whether the endpoint's last response came from the client's cluster.
func (s *endpoints) isOwn(at *endpoint) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return at.cluster == s.cluster
}

// conflict returns an error if any endpoint is known to belong to another cluster.
func (s *endpoints) conflict() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, each := range s.all {
		if failure := s.rejectForeign(each); failure != nil {
			return failure
		}
	}
	return nil
}

// rejectForeign needs the mutex.
func (s *endpoints) rejectForeign(e *endpoint) *Error {
	if e.cluster == "" || e.cluster == s.cluster {
		return nil
	}
	s.policy.failed(s.now(), e.at, wrongCluster)
	return unexpected("the endpoints lead to two clusters, %s and %s (%s): list the nodes of only one",
		s.cluster, e.cluster, e.address)
}
