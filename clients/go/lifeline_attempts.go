package fencepost

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// maxOpenAttempts is enough to get past three silent nodes. At this limit, the next attempt waits for the end of another.
const maxOpenAttempts = 4

// lifelineAttempts makes the attempts with one id, on one goroutine. The leader takes the close of the highest number that
// it knows for a death, and it may know an attempt that has had no message. So a timer only opens attempts, and only a
// message closes those before it.
type lifelineAttempts struct {
	*lifelineRun
	ctx context.Context
	// request has the number of the newest attempt.
	request       *pb.LifelineRequest
	firstEndpoint int
	open          map[*lifelineAttempt]context.CancelFunc
	events        chan lifelineEvent
	// step runs when due fires, and leads to the next attempt. Only the newest attempt sets them.
	step func()
	due  <-chan time.Time

	wasEverConfirmed, waitsForRoom bool
	startedAt, brokenAt            time.Time
	backoff, pace                  time.Duration
}

type lifelineAttempt struct {
	number      uint32
	startedAt   time.Time
	isConfirmed bool
	// isDraining is true once its connection takes no more calls.
	isDraining bool
}

// lifelineEvent is the end of an attempt, a GOAWAY on its connection, or else a message with its pace.
type lifelineEvent struct {
	attempt *lifelineAttempt
	end     *Error
	drains  bool
	pace    time.Duration
}

func (r *lifelineRun) keepOpen(ctx context.Context) {
	addresses := slices.Sorted(slices.Values(r.transport.addresses))
	route := sha256.Sum256([]byte(strings.Join(addresses, ",")))
	a := &lifelineAttempts{
		lifelineRun:   r,
		ctx:           ctx,
		request:       &pb.LifelineRequest{Id: r.id, Route: fmt.Sprintf("%x", route)},
		firstEndpoint: ask(r.transport.endpoints, (*connectionPolicy).chooseFollower),
		open:          map[*lifelineAttempt]context.CancelFunc{},
		events:        make(chan lifelineEvent),
		startedAt:     time.Now(),
		backoff:       times.LifelineBackoff,
	}
	a.openNext()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-a.due:
			a.step()
		case event := <-a.events:
			a.handle(event)
		}
	}
}

func (a *lifelineAttempts) openNext() {
	isUnconfirmed := !a.wasEverConfirmed && time.Since(a.startedAt) >= times.LifelineUnconfirmed
	a.waitsForRoom = len(a.open) >= maxOpenAttempts
	if isUnconfirmed || a.waitsForRoom {
		a.warnOfNoConfirmation()
	}
	if a.waitsForRoom {
		return
	}
	if a.transport.bearerCallback.await(a.ctx, times.FirstAttempt) != nil {
		a.schedule(0, a.openNext)
		return
	}
	all := a.transport.endpoints.all
	to := all[(a.firstEndpoint+int(a.request.Number))%len(all)]
	a.request.Number++
	request := proto.CloneOf(a.request)
	attempt := &lifelineAttempt{number: request.Number, startedAt: time.Now()}
	ctx, cancel := context.WithCancel(a.ctx)
	a.open[attempt] = cancel
	report := func(event lifelineEvent) {
		select {
		case a.events <- event:
		case <-ctx.Done():
		}
	}
	go func() {
		confirmed := func(pace time.Duration) { report(lifelineEvent{attempt: attempt, pace: pace}) }
		draining := func() { report(lifelineEvent{attempt: attempt, drains: true}) }
		end := a.transport.readLifeline(ctx, to, request, confirmed, draining)
		report(lifelineEvent{attempt: attempt, end: end})
	}()
	a.schedule(times.LifelineOpen, func() {
		a.markTried()
		a.backOff()
	})
}

func (a *lifelineAttempts) handle(event lifelineEvent) {
	if a.open[event.attempt] == nil || a.ctx.Err() != nil {
		return
	}
	switch {
	case event.drains:
		a.onDraining(event.attempt)
		return
	case event.end != nil:
		a.onEnd(event.attempt, event.end)
	default:
		a.onMessage(event.attempt, event.pace)
	}
	a.markTried()
	if a.waitsForRoom {
		a.openNext()
	}
}

func (a *lifelineAttempts) onMessage(attempt *lifelineAttempt, pace time.Duration) {
	attempt.isConfirmed, a.pace = true, pace
	for other := range a.open {
		if other.number < attempt.number {
			a.close(other)
		}
	}
	// A proxy that buffers delivers a message only when a later attempt has ended the stream.
	if attempt.number < a.request.Number {
		return
	}
	if !a.brokenAt.IsZero() && time.Since(a.brokenAt) > times.LifelineHarmless {
		a.renewer.lifelineResumed()
	}
	a.wasEverConfirmed, a.request.Resumed, a.brokenAt = true, false, time.Time{}
	if attempt.isDraining {
		return
	}
	a.backoff = times.LifelineBackoff
	a.schedule(times.LifelineSilence, func() {
		// A proxy may have closed the node's side of a silent stream.
		a.noteBreak()
		a.resume(0)
	})
}

// onDraining opens the next attempt before a proxy that reloads closes the connection.
func (a *lifelineAttempts) onDraining(attempt *lifelineAttempt) {
	attempt.isDraining = true
	switch {
	case attempt.number < a.request.Number:
	case attempt.isConfirmed:
		a.resume(0)
	default:
		// A proxy may send GOAWAY after every request.
		a.backOff()
	}
}

func (a *lifelineAttempts) onEnd(attempt *lifelineAttempt, failure *Error) {
	a.close(attempt)
	// A node does not report a stream that it has ended itself.
	wasRejected := failure.Code != CodeUnreachable && failure.Code != CodeUnexpectedAnswer
	if attempt.isConfirmed && !wasRejected {
		a.noteBreak()
	}
	if attempt.number < a.request.Number {
		return
	}
	wasSlow := !attempt.isConfirmed && time.Since(attempt.startedAt) >= times.LifelineSlow
	longPause := times.LifelineRejected - jitter(times.LifelineRejected/2)
	isNotForwarded := failure.isUnknownMethod && !a.wasEverConfirmed
	switch {
	case isNotForwarded, failure.Code == "QUOTA_EXCEEDED", failure.Code == "INVALID_REQUEST":
		// A cluster below version 7 responds with INVALID_REQUEST.
		a.warnIfLasting(failure)
		a.schedule(longPause, a.openNext)
	case wasRejected, wasSlow:
		a.warnIfLasting(failure)
		a.backOff()
	case attempt.isConfirmed:
		a.resume(0)
	default:
		a.resume(times.LifelineBackoff - jitter(times.LifelineBackoff/2))
	}
}

func (a *lifelineAttempts) backOff() {
	a.schedule(a.backoff-jitter(a.backoff/2)+jitter(a.spread()), a.openNext)
	a.backoff = min(2*a.backoff, times.MaxLifelineBackoff)
}

func (a *lifelineAttempts) resume(delay time.Duration) {
	a.request.Resumed = a.wasEverConfirmed
	// The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
	a.schedule(delay+jitter(min(a.spread(), a.renewer.shortestGrace()/2-delay)), a.openNext)
}

func (a *lifelineAttempts) noteBreak() {
	if a.brokenAt.IsZero() {
		a.brokenAt = time.Now()
	}
	a.renewer.lifelineBroke()
}

func (a *lifelineAttempts) schedule(delay time.Duration, step func()) {
	a.due, a.step, a.waitsForRoom = time.After(delay), step, false
}

func (a *lifelineAttempts) close(attempt *lifelineAttempt) {
	a.open[attempt]()
	delete(a.open, attempt)
}

func (a *lifelineAttempts) spread() time.Duration {
	return max(a.pace-livenessTick, a.transport.endpoints.spread())
}

// readLifeline calls confirmed at each message of one stream, and returns its end. Any close looks like a death, so the
// stream has its own link, and is not tracked by [liveness].
func (t *transport) readLifeline(
	ctx context.Context, to *endpoint, request *pb.LifelineRequest, confirmed func(pace time.Duration), draining func(),
) *Error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	rounds := (request.Number - 1) / uint32(len(t.addresses))
	turn := ask(t.endpoints, func(*connectionPolicy, time.Duration) uint32 { return to.turn })
	own := t.newLink(to, turn+rounds, true)
	defer own.close()
	x := &exchange{transport: t, ctx: ctx, to: to, lane: reads, link: own, keepsEndpoint: true, sentBearer: t.bearerToken()}
	stream, err := x.send("Lifeline", serverStream, request, time.Time{})
	if err != nil {
		return x.failed(err)
	}
	go func() {
		if own.awaitDraining(ctx) && ctx.Err() == nil {
			draining()
		}
	}()
	for {
		var message pb.LifelineResponse
		if err := receiveFrom(stream, &message); err != nil {
			return x.failed(err)
		}
		// The header's revision and leader are old, so the client must not learn them.
		if message.Header.GetNodeId() == "" {
			return unexpected("the response is not one of a Fencepost node")
		}
		confirmed(fromMillis(message.Header.PaceMs))
	}
}
