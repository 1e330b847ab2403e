package fencepost

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

const (
	livenessTick = times.MinPace
	// After minCheckTicks quiet ticks, and at least one pace, the endpoint is checked. Each further pace checks the next.
	minCheckTicks = 2
	// After silentFactor times as long, an endpoint that responds promptly is better even if it names the same leader.
	silentFactor = 3
	// Each tick that the other endpoint took adds slowFactor ticks, because the client's own link may be slow.
	slowFactor = 4
	// From crowdedPace on, a client makes no checks, which would be no faster than its timeouts. It also stays at a
	// follower, because a fleet that followed each new leader would flood it with handshakes.
	crowdedPace = 8
)

var errMoved = errors.New("the node is silent or has no leader, and another node has one")

// liveness moves the calls and watches of an endpoint that is frozen or partitioned. Silence is only a suspicion:
// nothing moves until another endpoint proves to be better. Time is counted in ticks, so a pause of the client is not a
// silence. The nodes set the pace of the checks, because only they know how many clients they have.
// docs/other-languages.md states the rule for all clients.
type liveness struct {
	transport *transport
	// connected ends after the releases of [Client.Close].
	connected context.Context
	ticking   sync.WaitGroup

	// mu also guards the health of each endpoint.
	mu         sync.Mutex
	ticks      int
	running    bool
	hasMetNode bool
	// pace is the number of ticks between two checks.
	pace int
}

type health struct {
	// open has the request of each call and watch.
	open map[*context.CancelCauseFunc]any
	// quiet counts the ticks with open calls since the endpoint last named a leader.
	quiet        int
	node, leader string
	checking     bool
	// turn is the index of the endpoint that this one's silence checks next.
	turn int
}

// track returns a context that ends with errMoved if the request must move. The caller must call untrack.
func (l *liveness) track(ctx context.Context, at *endpoint, request any) (_ context.Context, untrack func()) {
	// In a bubble, the ticks say nothing about a node.
	if len(l.transport.addresses) == 1 || l.transport.inBubble {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	at.health.open[&cancel] = request
	l.startTicking()
	return ctx, func() {
		cancel(nil)
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(at.health.open, &cancel)
	}
}

func (l *liveness) heard(at *endpoint, h pb.ResponseHeader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h.LeaderID != "" {
		at.health.quiet, at.health.node, at.health.leader = 0, h.NodeID, h.LeaderID
		// The pace falls gradually, because a node that has few clients may be about to get all of them.
		statedTicks := int((fromMillis(h.PaceMs) + livenessTick - 1) / livenessTick)
		l.pace = max(statedTicks, (l.pace+1)/2)
	}
	l.hasMetNode = true
	l.startTicking()
}

// needsTicks needs the mutex. A check costs a connection, so it waits until a header has told the size of the fleet.
func (l *liveness) needsTicks() bool {
	hasOpenCalls := slices.ContainsFunc(l.transport.endpoints.all, func(at *endpoint) bool { return len(at.health.open) > 0 })
	return hasOpenCalls && l.hasMetNode && l.pace < crowdedPace && l.connected.Err() == nil
}

// startTicking needs the mutex.
func (l *liveness) startTicking() {
	if !l.running && l.needsTicks() {
		l.running = true
		l.ticking.Add(1)
		go l.run()
	}
}

// spread returns the time over which the clients of a node spread their reconnections. It is 0 if they are few.
func (l *liveness) spread() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Duration(l.pace-1) * livenessTick
}

func (l *liveness) isCrowded() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pace >= crowdedPace
}

// checkTicks needs the mutex.
func (l *liveness) checkTicks() int { return max(minCheckTicks, l.pace) }

func (l *liveness) run() {
	defer l.ticking.Done()
	ctx, cancel := context.WithCancel(l.connected)
	defer cancel()
	for running := true; running; running = l.tick(ctx) {
		sleep(ctx, livenessTick)
	}
}

// awaitStop waits for the last tick, after connected has ended.
func (l *liveness) awaitStop() {
	l.mu.Lock()
	running := l.running
	l.mu.Unlock()
	if running {
		l.ticking.Wait()
	}
}

// tick reports whether another tick must follow.
func (l *liveness) tick(ctx context.Context) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ticks++
	l.running = l.needsTicks()
	all := l.transport.endpoints.all
	for index, at := range all {
		h := &at.health
		if !l.running || len(h.open) == 0 {
			h.quiet = 0
			continue
		}
		h.quiet++
		overdue := h.quiet - l.checkTicks()
		candidates := len(all)
		if isDue := overdue >= 0 && overdue%l.pace == 0; !isDue {
			continue
		}
		if overdue == 0 {
			h.turn, candidates = index, 1
		}
		for range candidates {
			next := all[h.turn]
			h.turn = (h.turn + 1) % len(all)
			if !next.health.checking {
				next.health.checking = true
				go l.check(ctx, next, h.readableDomain(), l.ticks)
				break
			}
		}
	}
	return l.running
}

func (l *liveness) check(ctx context.Context, at *endpoint, domain string, sentAt int) {
	leader := l.askForLeader(ctx, at, domain)
	l.mu.Lock()
	defer l.mu.Unlock()
	at.health.checking = false
	if leader == "" {
		return
	}
	for _, each := range l.transport.endpoints.all {
		h, limit := &each.health, silentFactor*l.checkTicks()+slowFactor*(l.ticks-sentAt)
		if h.leader != "" && leader != h.leader && leader != h.node {
			limit = l.checkTicks() + 1
		}
		if h.quiet >= limit {
			h.quiet = 0
			for move := range h.open {
				(*move)(errMoved)
			}
		}
	}
}

// askForLeader makes a local Verify, which is the cheapest call with a header. It returns "" after a failure.
func (l *liveness) askForLeader(ctx context.Context, at *endpoint, domain string) string {
	ctx, cancel := context.WithTimeout(ctx, times.LivenessCheck)
	defer cancel()
	if l.transport.bearerCallback.await(ctx, times.LivenessCheck) != nil {
		return ""
	}
	x := l.transport.newExchange(ctx, at, probes)
	x.keepsEndpoint = true
	request := pb.VerifyRequest{Lease: &pb.LeaseRef{Domain: domain, Token: 1}, Freshness: "FRESHNESS_LOCAL"}
	body, failure := x.post("Verify", "application/json", encode(request), times.LivenessCheck)
	if failure != nil {
		return ""
	}
	defer body.Close()
	var got pb.VerifyResponse
	data, err := io.ReadAll(io.LimitReader(body, maxMessageBytes))
	// A node without a leader must not erase the known leader.
	if err != nil || json.Unmarshal(data, &got) != nil || got.Header.LeaderID == "" || checkHeader(x, &got) != nil {
		return ""
	}
	return got.Header.LeaderID
}

// readableDomain returns a domain that every role for one of the open requests may read.
func (h *health) readableDomain() (name string) {
	for _, request := range h.open {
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
	case pb.GetRequest:
		return request.Domain
	case pb.VerifyRequest:
		return request.Lease.Domain
	case pb.ListRequest:
		return request.Prefix
	case pb.WatchRequest:
		return request.Prefix
	}
	return ""
}
