package fencepost

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

type endpoint struct {
	address string
	dial    dialFunc
	// Renewals have their own connections, because a busy node is slow to accept a new one.
	pool, renewalPool atomic.Pointer[http.Transport]
	pipeline          pipeline
	unary             [laneCount]*limiter
	health            health
	// silences counts the failures to reach a node that serves. Each makes new connections start at its next IP address.
	silences atomic.Uint32
	// renewingSince is the start of the first overdue renewal since the last response to any renewal.
	renewingSince atomic.Pointer[time.Time]
	// lackedLeader is true after a NO_LEADER in a large fleet, until a response names a leader.
	lackedLeader atomic.Bool
	// identifying is the probe in flight that learns the endpoint's cluster.
	identifying atomic.Pointer[identification]

	// The mutex of [endpoints] guards the other fields.
	node       string
	cluster    string
	avoidUntil time.Time
	failures   int
}

func (e *endpoint) poolOf(l lane) *atomic.Pointer[http.Transport] {
	if l == renewals {
		return &e.renewalPool
	}
	return &e.pool
}

// endpoints chooses the endpoint for each attempt, from what the responses have revealed about the cluster.
type endpoints struct {
	all      []*endpoint
	liveness *liveness

	mu        sync.Mutex
	preferred int
	leader    string
	// cluster is the name in the first response. A restore keeps it.
	cluster     string
	incarnation string
	revision    int64
}

func newEndpoints(t *transport) *endpoints {
	// A random start spreads the clients over the nodes.
	set := &endpoints{liveness: &t.liveness, preferred: rand.IntN(len(t.addresses))}
	limits := maxUnary
	limits[polls] = t.maxLongPolls
	for _, address := range t.addresses {
		each := &endpoint{address: address}
		each.pipeline.transport, each.pipeline.endpoint = t, each
		each.health.open = map[*context.CancelCauseFunc]any{}
		each.dial = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return t.dialInTurn(ctx, address, each.silences.Load())
		}
		each.pool.Store(newPool(t.settings, each.dial))
		each.renewalPool.Store(newPool(t.settings, each.dial))
		for l, limit := range limits {
			each.unary[l] = newLimiter(limit)
		}
		set.all = append(set.all, each)
	}
	return set
}

// choose prefers the leader, then an endpoint that may be the leader, then one whose stream works, and then the one that
// was used last. If all are being avoided, it returns the one whose time ends first. In a large fleet, the leader is no
// better than the others. A renewal opens no connection only to follow the leader.
func (s *endpoints) choose(l lane) *endpoint {
	stays := s.liveness.isCrowded()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	leaderKnown := s.leader == ""
	for _, each := range s.all {
		leaderKnown = leaderKnown || each.node == s.leader
	}
	rank := func(each *endpoint) time.Duration {
		if each.avoidUntil.After(now) {
			return each.avoidUntil.Sub(now)
		}
		mayLead := (s.leader != "" && each.node == s.leader) || (!leaderKnown && each.node == "")
		followsLeader := mayLead && !stays
		hasStream := each.pipeline.hasStream()
		streamWorks := hasStream && each.avoidUntil.IsZero()
		// A whole attempt elsewhere has passed since its failure.
		mayWorkAgain := hasStream && stays && now.Sub(each.avoidUntil) >= times.FirstAttempt
		switch {
		case streamWorks && followsLeader:
			return -4
		case streamWorks && l == renewals:
			// The fleet may have grown since the last header. A busy node serves a stream long before it accepts another.
			return -3
		case followsLeader:
			return -2
		case streamWorks, mayWorkAgain && l == renewals:
			return -1
		}
		return 0
	}
	best := s.preferred
	for offset := range s.all {
		if at := (s.preferred + offset) % len(s.all); rank(s.all[at]) < rank(s.all[best]) {
			best = at
		}
	}
	s.preferred = best
	return s.all[best]
}

// chooseFollower returns the index of a random endpoint. It prefers one that is not avoided, and then one that is not
// known to be the leader.
func (s *endpoints) chooseFollower() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	rank := func(at int) int {
		switch each := s.all[at]; {
		case each.avoidUntil.After(time.Now()):
			return 2
		case s.leader != "" && each.node == s.leader:
			return 1
		}
		return 0
	}
	return slices.MinFunc(rand.Perm(len(s.all)), func(a, b int) int { return rank(a) - rank(b) })
}

// seenRevision returns the highest revision in any header, or 0 before the first header.
func (s *endpoints) seenRevision() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.revision
}

// succeeded records the header of a response. A header with another incarnation and a lower revision comes from a
// superseded cluster, whose tokens are stale. The result is then an error, and the response must be ignored.
func (s *endpoints) succeeded(at *endpoint, h pb.ResponseHeader) *Error {
	s.mu.Lock()
	defer s.mu.Unlock()
	at.cluster, s.cluster = h.Cluster, cmp.Or(s.cluster, h.Cluster)
	if failure := s.rejectForeign(at); failure != nil {
		return failure
	}
	if h.Incarnation != "" {
		if h.Incarnation != s.incarnation && h.Revision < s.revision {
			at.avoidUntil = time.Now().Add(times.AvoidWrongCluster)
			return &Error{Code: CodeOldCluster, OutcomeUnknown: true, Message: fmt.Sprintf(
				"%s (node %s) belongs to incarnation %s, which is older than incarnation %s: "+
					"stop that node, or remove it from the endpoints", at.address, h.NodeID, h.Incarnation, s.incarnation)}
		}
		s.incarnation, s.revision = h.Incarnation, max(s.revision, h.Revision)
	}
	s.leader = h.LeaderID
	at.node, at.failures, at.avoidUntil = h.NodeID, 0, time.Time{}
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
func (s *endpoints) rejectForeign(at *endpoint) *Error {
	if at.cluster == "" || at.cluster == s.cluster {
		return nil
	}
	at.avoidUntil = time.Now().Add(times.AvoidWrongCluster)
	return unexpected("the endpoints lead to two clusters, %s and %s (%s): list the nodes of only one",
		s.cluster, at.cluster, at.address)
}

// failed avoids the endpoint if another node might do better. It returns the number of silences in a row.
func (s *endpoints) failed(at *endpoint, code string) int {
	step := 1
	if len(s.all) > 1 && s.liveness.isCrowded() {
		// The other nodes share the handshakes of a large fleet.
		step += rand.IntN(len(s.all) - 1)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch code {
	case CodeUnreachable, CodeUnexpectedAnswer, codeTimedOut:
		at.avoidUntil = time.Now().Add(min(times.AvoidSilent<<min(at.failures, 10), times.MaxAvoidSilent))
		at.failures++
	case "OVERLOADED", "QUOTA_EXCEEDED", "DISK_FULL", "INVALID_REQUEST", "REQUEST_ID_REUSED", codeRequestTooOld:
		// Another node would forward the call to the same leader.
		return at.failures
	default:
		s.leader = ""
		at.avoidUntil = time.Now().Add(times.AvoidUnavailable)
	}
	if s.all[s.preferred] == at {
		s.preferred = (s.preferred + step) % len(s.all)
	}
	return at.failures
}
