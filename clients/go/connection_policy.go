package fencepost

import (
	"math"
	"slices"
	"time"

	"fencepost.invalid/fencepost/internal/times"
)

// connectionPolicy decides which endpoint gets a call, when a connection is replaced, when an endpoint is checked, and
// when a call is retried. It has no clock and does no I/O: each method takes an event, and returns the action for the
// transport.
//
// The other clients have the same type, and all four replay clients/connection-policy.txt.
// docs/internals/connection-policy.md says how to change a rule. Endpoints are indexes, and each point in time is a
// duration on the monotonic clock. The mutex of [endpoints] guards the policy.
type connectionPolicy struct {
	endpoints []endpointState
	traits
	// random returns a number in [0, 1).
	random    func() float64
	preferred int
	leader    string
	// pace is the number of ticks between two checks. The nodes set it, because only they know how many clients they have.
	pace      int
	ticks     int
	isTicking bool
}

// traits are the differences between the clients that their transports force.
type traits struct {
	// redials means that the library reconnects by itself, and that a slow handshake can continue beside a new one.
	redials bool
}

// reconnect is the action for a connection.
type reconnect string

const (
	keep reconnect = "keep"
	// replace sends later calls over a new connection, to the name's next address.
	replace reconnect = "replace"
	// redial starts another handshake.
	redial reconnect = "redial"
)

// sentAttempt is an attempt on an endpoint's current connection.
type sentAttempt struct {
	sentAt    time.Duration
	isRenewal bool
}

// livenessCheck asks for a check at the endpoint at, because the calls of the endpoint quiet hear nothing.
type livenessCheck struct{ at, quiet int }

// callLimits are the time limits of a call.
type callLimits struct {
	// timeout limits the call with all its attempts.
	timeout time.Duration
	// attempt is the timeout of an attempt, until a slow failure doubles it.
	attempt time.Duration
	// poll replaces the timeout of the first attempt, unless it is 0.
	poll time.Duration
	// slack comes from a "queued" response. It lengthens each attempt, and spreads the retries.
	slack time.Duration
}

// callState has the attempts of one call. Only the policy writes to it.
type callState struct {
	limits                   callLimits
	endsAt                   time.Duration
	attempts                 int
	attempt                  time.Duration
	attemptStart, attemptEnd time.Duration
}

func (c *callState) isPoll() bool { return c.attempts == 1 && c.limits.poll > 0 }

// These are reasons for [connectionPolicy.failed], beside the codes of a node's errors.
const (
	noResponse = "NO_RESPONSE"
	// wrongCluster is a response from another cluster or from an older incarnation.
	wrongCluster = "WRONG_CLUSTER"
)

var (
	// After the errors of cannotServe, a new connection through a load balancer may reach a node that does better.
	cannotServe = []string{"NO_LEADER", "NOT_FORMED", "NODE_BEHIND", "TOO_MANY_HELD_CALLS", "KEYS_UNAVAILABLE"}
	// After those of mayDiffer too, another endpoint may do better, as with a newer access file. All nodes would repeat
	// any other error.
	mayDiffer = slices.Concat(cannotServe, []string{"LEADER_CHANGED", "SHUTTING_DOWN", "UNAUTHENTICATED", "PERMISSION_DENIED"})
)

const (
	livenessTick = times.MinPace
	// After minCheckTicks quiet ticks, and at least one pace, an endpoint is checked. Each further pace checks the next.
	minCheckTicks = 2
	// After silentFactor times as long, an endpoint that responds promptly is better even if it names the same leader.
	silentFactor = 3
	// Each tick that the other endpoint took adds slowFactor ticks, because the client's own link may be slow.
	slowFactor = 4

	// No difference between these and a real time overflows.
	longAgo time.Duration = math.MinInt64 / 4
	notYet  time.Duration = math.MaxInt64 / 4
)

// endpointState is what the policy knows of one endpoint.
type endpointState struct {
	// node is the id in the last header. It can change, because an address may move to another node.
	node string
	// leader is the last one that this endpoint has named.
	leader string
	// Before avoidUntil, the endpoint is chosen only if all others are avoided too. A success resets it.
	avoidUntil time.Duration
	// silences counts the failures without a response since the last success.
	silences        int
	hasLackedLeader bool

	isConnected bool
	// Silence counts from no earlier than provenAt.
	provenAt, replacedAt time.Duration
	// Each replacement doubles silenceLimit, so that a slow link can complete its handshake.
	silenceLimit, handshakeLimit time.Duration
	// renewalLimit is silenceLimit as of the last success. Only a late response shows a slow link, so silence alone
	// delays no renewal.
	renewalLimit time.Duration
	// Each of these four is the start of a series of such failures on the current connection.
	timedOutSince, stalledSince, overdueSince, unservedSince time.Duration

	// waiting counts the calls and watches that wait here.
	waiting int
	// quietTicks counts the ticks with waiting calls since the endpoint last named a leader.
	quietTicks int
	// nextCheck is the endpoint that this one's silence checks next.
	nextCheck int
	// checkedAtTick is 0 unless a check is in flight.
	checkedAtTick int
}

// newConnectionPolicy starts at a random endpoint, which spreads the clients over the nodes.
func newConnectionPolicy(endpointCount int, t traits, random func() float64) *connectionPolicy {
	fresh := endpointState{avoidUntil: longAgo, provenAt: longAgo}
	fresh.silenceLimit, fresh.handshakeLimit = times.ConnectionSilence, times.CrowdedHandshake
	fresh.renewalLimit = times.ConnectionSilence
	fresh.replace(longAgo)
	p := &connectionPolicy{endpoints: slices.Repeat([]endpointState{fresh}, endpointCount), traits: t, random: random, pace: 1}
	p.preferred = p.below(endpointCount)
	return p
}

// What the nodes tell

// isCrowded reports whether the fleet is large. Silence then usually means a busy node, which each handshake would make
// busier.
func (p *connectionPolicy) isCrowded() bool {
	return time.Duration(p.pace)*livenessTick >= times.CrowdedPace
}

// spread returns the time over which the clients of a node spread their reconnections, or 0 if they are few.
func (p *connectionPolicy) spread() time.Duration { return time.Duration(p.pace-1) * livenessTick }

// heard records a header of the client's own cluster, and reports whether the ticks must start.
func (p *connectionPolicy) heard(at int, node, leader string, pace time.Duration) bool {
	e := &p.endpoints[at]
	p.leader = leader
	e.node = node
	asked := int((pace + livenessTick - 1) / livenessTick)
	// An overloaded cluster may have no leader, and needs its clients to slow down most of all.
	p.pace = max(asked, p.pace)
	if leader != "" {
		e.leader = leader
		e.quietTicks = 0
		e.hasLackedLeader = false
		// The pace falls gradually, because a node that has few clients may be about to get all of them.
		p.pace = max(asked, (p.pace+1)/2)
	}
	return p.startsTicks()
}

// Which endpoint gets a call

// choose returns the endpoint for the next attempt. Among equals, it is the one that was used last, or the next in order.
func (p *connectionPolicy) choose(now time.Duration, isRenewal bool) int {
	first, bestRank := p.preferred, notYet
	for offset := range p.endpoints {
		at := (first + offset) % len(p.endpoints)
		if rank := p.rank(now, &p.endpoints[at], isRenewal); rank < bestRank {
			bestRank, p.preferred = rank, at
		}
	}
	return p.preferred
}

// chooseFollower returns a random endpoint for a lifeline. A follower can report a holder that dies with the leader.
func (p *connectionPolicy) chooseFollower(now time.Duration) int {
	var usable, followers []int
	for at := range p.endpoints {
		if e := &p.endpoints[at]; e.avoidUntil <= now {
			usable = append(usable, at)
			if !p.isLeader(e) {
				followers = append(followers, at)
			}
		}
	}
	for _, best := range [][]int{followers, usable} {
		if len(best) > 0 {
			return best[p.below(len(best))]
		}
	}
	return p.below(len(p.endpoints))
}

// succeeded records that an attempt has succeeded, even on a connection that has been replaced.
func (p *connectionPolicy) succeeded(at int) {
	e := &p.endpoints[at]
	e.silences = 0
	e.renewalLimit = e.silenceLimit
	e.avoidUntil = longAgo
}

// failed records that an attempt has failed, with a node's error code, noResponse or wrongCluster.
func (p *connectionPolicy) failed(now time.Duration, at int, reason string) {
	switch e := &p.endpoints[at]; {
	// A node that reports a timeout is busy, and handshakes would make the others as busy.
	case reason == "TIMED_OUT" && p.movesAtHighCost(at):
	// An election gives this error to a whole fleet, which would dial the other nodes. An isolated node repeats it.
	case reason == "NO_LEADER" && !e.hasLackedLeader && p.movesAtHighCost(at):
		e.hasLackedLeader = true
	case reason == noResponse || reason == "TIMED_OUT":
		p.avoid(at, now+min(times.AvoidSilent<<min(e.silences, 10), times.MaxAvoidSilent))
		e.silences++
	case reason == wrongCluster:
		p.avoid(at, now+times.AvoidWrongCluster)
	case slices.Contains(mayDiffer, reason):
		p.avoid(at, now+times.AvoidUnavailable)
	}
}

// overdueAfter returns after how long a renewal is overdue. A slow election must not make every holder of a large fleet
// dial.
func (p *connectionPolicy) overdueAfter(usual, ttl time.Duration) time.Duration {
	if !p.movesAtHighCost(p.preferred) {
		return usual
	}
	return max(usual, min(2*usual, divide(ttl, 4)))
}

// rank is lower for a better endpoint.
func (p *connectionPolicy) rank(now time.Duration, e *endpointState, isRenewal bool) time.Duration {
	if e.avoidUntil > now {
		return e.avoidUntil - now
	}
	works := e.isConnected && e.avoidUntil == longAgo
	// A large fleet that followed each new leader would flood it with handshakes.
	followsLeader := !p.isCrowded() && p.mayLead(e)
	// A busy node serves an open connection long before it accepts another.
	mayWorkAgain := e.isConnected && p.isCrowded() && now-e.avoidUntil >= times.FirstAttempt
	switch {
	case works && followsLeader:
		return -4
	// A renewal risks no new or failed connection only to save a hop.
	case works && isRenewal:
		return -3
	case followsLeader:
		return -2
	case works || (mayWorkAgain && isRenewal):
		return -1
	}
	return 0
}

func (p *connectionPolicy) isLeader(e *endpointState) bool { return e.node != "" && e.node == p.leader }

func (p *connectionPolicy) mayLead(e *endpointState) bool {
	if e.node != "" || p.leader == "" {
		return p.isLeader(e)
	}
	return !p.any(func(_ int, each *endpointState) bool { return p.isLeader(each) })
}

func (p *connectionPolicy) avoid(at int, until time.Duration) {
	count, steps := len(p.endpoints), 1
	p.endpoints[at].avoidUntil = until
	// A busy process may make its next attempt only after that time, and must not return to a leader that has stopped.
	p.leader = ""
	if p.preferred != at {
		return
	}
	// The other nodes share the handshakes of a large fleet.
	if p.isCrowded() {
		steps += p.below(count - 1)
	}
	p.preferred = (at + steps) % count
}

// movesAtHighCost reports whether leaving this endpoint would cost a large fleet a handshake for each client.
func (p *connectionPolicy) movesAtHighCost(from int) bool {
	return p.awaitsHandshakes() && !p.any(func(at int, e *endpointState) bool { return e.isConnected && at != from })
}

// When a connection is replaced. TCP does not report a hung node, and keepalives take longer than most TTLs.

// awaitsHandshakes reports whether a second handshake would only queue behind a slow one. Even a renewal then relies on
// the other endpoints.
func (p *connectionPolicy) awaitsHandshakes() bool { return p.isCrowded() && len(p.endpoints) > 1 }

// responded records a node's response. The code is that of its error, or empty.
func (p *connectionPolicy) responded(now time.Duration, at int, a sentAttempt, code string) reconnect {
	e := &p.endpoints[at]
	// One connection carries all calls to an endpoint, so any response shows that it works.
	e.isConnected = true
	e.provenAt = now
	e.handshakeLimit = times.CrowdedHandshake
	e.timedOutSince, e.stalledSince, e.overdueSince = notYet, notYet, notYet
	wasPrompt := 2*(now-a.sentAt) < times.ConnectionSilence
	// A waiter's polls are never prompt.
	if wasPrompt || now-e.replacedAt >= times.SlowLink {
		e.silenceLimit, e.renewalLimit = times.ConnectionSilence, times.ConnectionSilence
	}

	if code == "SHUTTING_DOWN" {
		return e.replace(now)
	}
	isUnserved := slices.Contains(cannotServe, code) || (code == "TIMED_OUT" && !p.isPatient(a.isRenewal))
	if !isUnserved {
		e.unservedSince = notYet
		return keep
	}
	e.unservedSince = min(e.unservedSince, now)
	if p.leavesNode(now, e) {
		return e.replace(now)
	}
	return keep
}

// timedOut records that an attempt has timed out on an established connection.
func (p *connectionPolicy) timedOut(now time.Duration, at int, a sentAttempt) reconnect {
	e := &p.endpoints[at]
	e.timedOutSince = min(e.timedOutSince, max(a.sentAt, e.provenAt))
	return e.afterSilence(now, e.timedOutSince, p.limit(e, a.isRenewal))
}

// stalled records that an attempt has given up on a handshake.
func (p *connectionPolicy) stalled(now time.Duration, at int, a sentAttempt) reconnect {
	e := &p.endpoints[at]
	e.stalledSince = min(e.stalledSince, a.sentAt)
	stalledFor := now - e.stalledSince
	if p.awaitsHandshakes() {
		if stalledFor < e.handshakeLimit {
			return keep
		}
		// A node that reaches each handshake only after its client has given up would stay overloaded for ever.
		e.handshakeLimit = min(2*e.handshakeLimit, times.MaxCrowdedHandshake)
	} else {
		// If the slow handshake continues, another one costs nothing but the node's time.
		isFree := p.redials && !p.isPatient(a.isRenewal)
		if !isFree && stalledFor < p.limit(e, a.isRenewal) {
			return keep
		}
	}
	if !p.redials {
		return e.replaceSilent(now)
	}
	e.stalledSince = notYet
	return redial
}

// overdue records that a renewal is overdue. It stays open, and its retry goes elsewhere.
func (p *connectionPolicy) overdue(now time.Duration, at int, sentAt time.Duration) {
	e := &p.endpoints[at]
	p.failed(now, at, noResponse)
	// A transport may read the clock before this very renewal replaces the connection.
	silentSince := max(sentAt, e.provenAt, e.replacedAt)
	e.overdueSince = min(e.overdueSince, silentSince)
}

// renewing precedes each renewal. An overdue one has not timed out, so its retry must judge the connection.
func (p *connectionPolicy) renewing(now time.Duration, at int, isConnecting bool) reconnect {
	e := &p.endpoints[at]
	since := e.overdueSince
	if !isConnecting {
		return e.afterSilence(now, since, p.limit(e, true))
	}
	// The time of a handshake is no silence of the connection.
	e.overdueSince = notYet
	if since == notYet || p.redials {
		return keep
	}
	return p.stalled(now, at, sentAttempt{sentAt: since, isRenewal: true})
}

// broke records that the connection has failed, or that the peer is no node.
func (p *connectionPolicy) broke(now time.Duration, at int) reconnect {
	p.disconnected(at)
	if p.redials {
		return keep
	}
	return p.endpoints[at].replace(now)
}

// disconnected records that the endpoint has no connection any more.
func (p *connectionPolicy) disconnected(at int) { p.endpoints[at].isConnected = false }

// dismissed records that a node has closed an idle connection. It reports whether to renew early, which leaves time to
// dial.
func (p *connectionPolicy) dismissed(now time.Duration, at int) bool {
	if !p.isCrowded() {
		return false
	}
	// The next renewal of each holder would otherwise dial a node that is stopping.
	p.failed(now, at, noResponse)
	return true
}

// isPatient is false for a renewal, because a lease cannot outwait a connection that a proxy has swallowed.
func (p *connectionPolicy) isPatient(isRenewal bool) bool { return p.isCrowded() && !isRenewal }

func (p *connectionPolicy) limit(e *endpointState, isRenewal bool) time.Duration {
	// A load balancer may choose a silent node several times in a row, while the lease runs out.
	if isRenewal && !p.awaitsHandshakes() {
		return e.renewalLimit
	}
	if p.isPatient(isRenewal) {
		return max(e.silenceLimit, times.CrowdedSilence)
	}
	return e.silenceLimit
}

// leavesNode is reluctant, because an election fails the calls of all clients at once. Another endpoint is a cheaper way
// to another node.
func (p *connectionPolicy) leavesNode(now time.Duration, e *endpointState) bool {
	if len(p.endpoints) == 1 {
		return now-e.replacedAt >= times.ConnectionSilence
	}
	return p.spread() == 0 && now-e.unservedSince >= times.ConnectionSilence
}

func (e *endpointState) afterSilence(now, since, limit time.Duration) reconnect {
	if now-since < limit {
		return keep
	}
	return e.replaceSilent(now)
}

func (e *endpointState) replaceSilent(now time.Duration) reconnect {
	e.silenceLimit = min(2*e.silenceLimit, times.MaxConnectionSilence)
	return e.replace(now)
}

func (e *endpointState) replace(now time.Duration) reconnect {
	e.isConnected = false
	e.replacedAt = now
	e.timedOutSince, e.stalledSince, e.overdueSince, e.unservedSince = notYet, notYet, notYet, notYet
	return replace
}

// When an endpoint is checked. Nothing moves until another endpoint proves to be better. Time is counted in ticks, so a
// pause of the client is not a silence.

// beganWaiting records that a call or watch waits at the endpoint, and reports whether the ticks must start.
func (p *connectionPolicy) beganWaiting(at int) bool {
	p.endpoints[at].waiting++
	return p.startsTicks()
}

// endedWaiting records the end of such a wait.
func (p *connectionPolicy) endedWaiting(at int) { p.endpoints[at].waiting-- }

// tick returns the checks to make, and whether another tick must follow.
func (p *connectionPolicy) tick() (checks []livenessCheck, again bool) {
	p.isTicking = p.needsTicks()
	p.ticks++
	for quiet := range p.endpoints {
		e := &p.endpoints[quiet]
		e.quietTicks++
		if !p.isTicking || e.waiting == 0 {
			e.quietTicks = 0
		}
		ticksSinceFirstCheck, candidates := e.quietTicks-p.checkTicks(), len(p.endpoints)
		if ticksSinceFirstCheck < 0 || ticksSinceFirstCheck%p.pace != 0 {
			continue
		}
		if ticksSinceFirstCheck == 0 {
			e.nextCheck, candidates = quiet, 1
		}
		if at, found := p.startCheck(e, candidates); found {
			checks = append(checks, livenessCheck{at: at, quiet: quiet})
		}
	}
	return checks, p.isTicking
}

// checked records the end of a check. The leader is empty if it has failed. The result has the endpoints whose calls
// must move.
func (p *connectionPolicy) checked(at int, leader string) (moves []int) {
	tookTicks := p.ticks - p.endpoints[at].checkedAtTick
	p.endpoints[at].checkedAtTick = 0
	if leader == "" {
		return nil
	}
	for from := range p.endpoints {
		e, limit := &p.endpoints[from], silentFactor*p.checkTicks()+slowFactor*tookTicks
		if isOutdated := e.leader != "" && leader != e.leader && leader != e.node; isOutdated {
			limit = p.checkTicks() + 1
		}
		if e.quietTicks >= limit {
			e.quietTicks = 0
			moves = append(moves, from)
		}
	}
	return moves
}

// startCheck returns the first of the next candidates that has no check in flight.
func (p *connectionPolicy) startCheck(quiet *endpointState, candidates int) (at int, found bool) {
	for range candidates {
		at = quiet.nextCheck
		quiet.nextCheck = (at + 1) % len(p.endpoints)
		if p.endpoints[at].checkedAtTick == 0 {
			p.endpoints[at].checkedAtTick = p.ticks
			return at, true
		}
	}
	return 0, false
}

func (p *connectionPolicy) startsTicks() bool {
	if p.isTicking {
		return false
	}
	p.isTicking = p.needsTicks()
	return p.isTicking
}

func (p *connectionPolicy) needsTicks() bool {
	// The checks of a large fleet would be no faster than its timeouts.
	if len(p.endpoints) == 1 || p.isCrowded() {
		return false
	}
	return p.any(func(_ int, e *endpointState) bool { return e.waiting > 0 })
}

func (p *connectionPolicy) checkTicks() int { return max(minCheckTicks, p.pace) }

// When a call is retried

// startCall returns the state for the other two events of a call. Like nextAttempt, it needs no mutex.
func (*connectionPolicy) startCall(now time.Duration, limits callLimits) callState {
	return callState{limits: limits, endsAt: now + limits.timeout, attempt: limits.attempt}
}

// nextAttempt returns the timeout of the attempt that starts now, or false if the call must fail with its last error.
func (*connectionPolicy) nextAttempt(now time.Duration, c *callState) (timeout time.Duration, ok bool) {
	left, usual := c.endsAt-now, c.attempt
	if c.attempts > 0 && left < times.MinAttempt {
		return 0, false
	}
	c.attempts++
	if c.isPoll() {
		usual = c.limits.poll
	}
	timeout = max(time.Millisecond, min(usual+c.limits.slack, left))
	c.attemptStart, c.attemptEnd = now, now+timeout
	return timeout, true
}

// retry follows failed, if the error allows a retry. The node has asked for the delay. The result is the pause before
// the next attempt, or false if too little time is left.
func (p *connectionPolicy) retry(now time.Duration, c *callState, reason string, delay time.Duration) (pause time.Duration, ok bool) {
	took := now - c.attemptStart
	// Longer timeouts keep the retries from adding load to a cluster that is already slow.
	if !c.isPoll() && 2*took >= c.attempt {
		c.attempt = min(2*c.attempt, times.MaxAttempt)
	}

	// A node's delay applies to that node, so it is capped until each endpoint could have been tried.
	if c.attempts < len(p.endpoints) {
		delay = min(delay, times.RoundPause)
	}
	if !p.any(func(_ int, e *endpointState) bool { return e.avoidUntil <= now }) {
		delay = max(delay, times.RoundPause)
	}
	pause = delay - divide(delay, 4) + p.shorterThan(divide(delay, 2))

	// In a rolling restart, the next node may stop during the retry.
	wasDropped := (reason == noResponse || reason == "SHUTTING_DOWN") && took >= times.FirstAttempt
	if c.attempts == 1 || wasDropped {
		pause += p.waiterPause(now, c, reason)
	}
	return pause, now+pause+times.MinAttempt <= c.endsAt
}

// waiterPause leaves the first half of the slack to the holders, because all waiters of a node fail together.
func (p *connectionPolicy) waiterPause(now time.Duration, c *callState, reason string) time.Duration {
	spread := divide(c.limits.slack, 2)
	// A stopping node has dismissed its holders first, so its waiters can use all of the slack.
	if reason == "SHUTTING_DOWN" {
		spread = c.limits.slack
	}
	wanted := c.limits.slack - p.shorterThan(spread)
	// The pause ends within the poll's own timeout, so the position is kept.
	return max(0, min(wanted, c.attemptEnd-now, divide(c.endsAt-now, 2)))
}

// below returns a random whole number from 0 to below limit, or 0.
func (p *connectionPolicy) below(limit int) int { return int(p.random() * float64(limit)) }

func (p *connectionPolicy) shorterThan(limit time.Duration) time.Duration {
	return time.Duration(p.below(int(limit.Milliseconds()))) * time.Millisecond
}

func (p *connectionPolicy) any(test func(at int, e *endpointState) bool) bool {
	for at := range p.endpoints {
		if test(at, &p.endpoints[at]) {
			return true
		}
	}
	return false
}

// divide rounds down to whole milliseconds, as the other clients do.
func divide(d, parts time.Duration) time.Duration { return (d / parts).Truncate(time.Millisecond) }
