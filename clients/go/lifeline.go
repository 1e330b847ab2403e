package fencepost

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// lifeline keeps a stream open while a lease with a crash grace is held or awaited. The stream's close tells the cluster
// that the process has died. docs/other-languages.md states the rules for all clients.
type lifeline struct {
	transport *transport
	renewer   *renewer
	// connected ends after the releases of [Client.Close].
	connected context.Context
	linger    time.Duration
	warning   sync.Once

	mu  sync.Mutex
	run *lifelineRun
	// uses counts all calls of use, and users those that are not done.
	uses, users int
	idle        *time.Timer
}

// lifelineRun makes the attempts with one id.
type lifelineRun struct {
	*lifeline
	id   string
	stop context.CancelFunc
	// tried ends when the first attempt has an outcome.
	tried     context.Context
	markTried context.CancelFunc
	pace      time.Duration
}

// use returns the id of a lifeline that is kept open until the caller calls done.
func (l *lifeline) use(ctx context.Context) string {
	l.mu.Lock()
	l.uses++
	l.users++
	if l.run == nil {
		running, stop := context.WithCancel(l.connected)
		l.run = &lifelineRun{lifeline: l, id: newRequestID(), stop: stop}
		l.run.tried, l.run.markTried = context.WithCancel(running)
		go l.run.keepOpen(running)
	} else if l.idle != nil {
		l.idle.Stop()
	}
	run := l.run
	l.mu.Unlock()
	select {
	case <-run.tried.Done():
	case <-time.After(times.LifelineStart):
	case <-ctx.Done():
	}
	return run.id
}

func (l *lifeline) done() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.users--; l.users > 0 || l.connected.Err() != nil {
		return
	}
	uses := l.uses
	l.idle = time.AfterFunc(l.linger, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		// Another use may have begun while this function waited for the mutex.
		if l.uses == uses {
			l.run.stop()
			l.run = nil
		}
	})
}

// stopLingering stops the timer, which would keep a closed client in memory.
func (l *lifeline) stopLingering() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.idle != nil {
		l.idle.Stop()
	}
}

func (l *lifeline) warnOfOldNode() {
	l.warning.Do(func() {
		slog.Warn("fencepost: a node does not support CrashGrace, so the lease relies on its TTL: upgrade all nodes")
	})
}

func (r *lifelineRun) keepOpen(ctx context.Context) {
	t, all := r.transport, r.transport.endpoints.all
	addresses := slices.Sorted(slices.Values(t.addresses))
	route := sha256.Sum256([]byte(strings.Join(addresses, ",")))
	request := pb.LifelineRequest{ID: r.id, Route: fmt.Sprintf("%x", route)}
	backoff, wasEverConfirmed := times.LifelineBackoff, false
	var brokenAt time.Time
	for turn := t.endpoints.chooseFollower(); ctx.Err() == nil; turn++ {
		if t.bearerCallback.await(ctx, times.FirstAttempt) != nil {
			continue
		}
		request.Number++
		isConfirmed, startedAt := false, time.Now()
		failure := r.attempt(ctx, all[turn%len(all)], request, func() {
			if !brokenAt.IsZero() && time.Since(brokenAt) > times.LifelineHarmless {
				r.renewer.lifelineResumed()
			}
			isConfirmed, wasEverConfirmed, request.Resumed = true, true, false
			backoff, brokenAt = times.LifelineBackoff, time.Time{}
			r.markTried()
		})
		r.markTried()
		spread := max(r.pace-livenessTick, t.liveness.spread())
		switch {
		case ctx.Err() != nil:
		case !wasEverConfirmed && (failure.status == http.StatusNotFound || failure.status == http.StatusNotImplemented):
			r.warnOfOldNode()
			pause(ctx, times.LifelineRejected)
		case failure.Code == "QUOTA_EXCEEDED", failure.Code == "INVALID_REQUEST":
			// A cluster below version 7 responds with the second.
			r.warnIfLasting(failure)
			pause(ctx, times.LifelineRejected)
		case failure.Code != CodeUnreachable && failure.Code != CodeUnexpectedAnswer,
			!isConfirmed && time.Since(startedAt) >= times.LifelineSlow:
			// A node does not report a stream that it has ended itself.
			r.warnIfLasting(failure)
			sleep(ctx, backoff-jitter(backoff/2)+jitter(spread))
			backoff = min(2*backoff, times.MaxLifelineBackoff)
		default:
			request.Resumed = wasEverConfirmed
			delay := times.LifelineBackoff - jitter(times.LifelineBackoff/2)
			if isConfirmed {
				delay, brokenAt = 0, time.Now()
				r.renewer.lifelineBroke()
			}
			// The cap narrows the range. A cap on the result would make most of a fleet return at the same moment.
			sleep(ctx, delay+jitter(min(spread, r.renewer.shortestGrace()/2-delay)))
		}
	}
}

func (l *lifeline) warnIfLasting(failure *Error) {
	if !failure.Retryable || failure.Code == "QUOTA_EXCEEDED" {
		l.warning.Do(func() {
			slog.Warn("fencepost: the lifeline was rejected, so a lease with CrashGrace relies on its TTL", "error", failure)
		})
	}
}

// attempt calls confirmed at each message of one stream, and returns its end. The stream has its own pool and is not
// tracked by [liveness], because any close looks like a death.
func (r *lifelineRun) attempt(ctx context.Context, to *endpoint, request pb.LifelineRequest, confirmed func()) *Error {
	t := r.transport
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	timer := time.AfterFunc(times.LifelineOpen, cancel)
	defer timer.Stop()
	x := t.newExchange(ctx, to, reads)
	x.keepsEndpoint = true
	x.pool = newPool(t.settings, func(ctx context.Context, _, _ string) (net.Conn, error) {
		rounds := (request.Number - 1) / uint32(len(t.addresses))
		return t.dialInTurn(ctx, to.address, x.silences+rounds)
	})
	defer x.pool.CloseIdleConnections()
	stream, failure := x.openStream("Lifeline", request)
	if failure != nil {
		return failure
	}
	defer stream.Close()
	for {
		data, failure := x.readEnvelope(stream)
		if failure != nil {
			return failure
		}
		// The header's revision and leader are old, so the client must not learn them.
		var message pb.LifelineResponse
		if json.Unmarshal(data, &message) != nil || message.Header.NodeID == "" {
			return unexpected("the response is not one of a Fencepost node")
		}
		timer.Reset(times.LifelineSilence)
		r.pace = fromMillis(message.Header.PaceMs)
		confirmed()
	}
}
