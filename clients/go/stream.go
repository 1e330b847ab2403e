package fencepost

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"runtime"
	"slices"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/protobuf"
	"fencepost.invalid/fencepost/internal/times"
	"fencepost.invalid/fencepost/internal/websocket"
)

const (
	maxBatchOperations = 1000
	// fullBatchBytes leaves room for the largest operation within a node's limit of 1 MiB.
	fullBatchBytes = 512 << 10
	// minExpiryPause limits the visits to all operations when many time out one after another.
	minExpiryPause = 5 * time.Millisecond
)

// operation is one attempt on a stream.
type operation struct {
	message  pb.Operation
	timeout  time.Duration
	deadline time.Time
	// done is closed when the operation is finished, which means that it has its outcome.
	done           chan struct{}
	outcome        outcome
	sent, finished bool
}

type outcome struct {
	body any
	// err is an [Error] if the node reported it. Several operations may share it.
	err error
	// connected is false if the operation cannot have reached the node.
	connected bool
}

// stream is one WebSocket of the Pipeline method. The mutex of its [pipeline] guards it. The methods add, finish,
// failAll, retire, abandon, expireBy, expire, timeOut and isNodeBusy need that mutex. The others take it.
type stream struct {
	owner  *pipeline
	bearer string
	close  context.CancelFunc
	// wakeUp tells the writer of unsent operations.
	wakeUp chan struct{}
	idle   *time.Timer
	// expiry is the timer of all operations. It runs at expiresAt, unless that is zero.
	expiry    *time.Timer
	expiresAt time.Time
	// silentSince is the start of the first operation that has timed out since the last message, if any.
	silentSince time.Time

	lane   lane
	lastID uint32
	unsent []*operation
	// open has the operations without a result. The node cannot cancel one, so it stays even if its caller has left.
	open map[uint32]*operation
	// callers counts the operations that are not finished.
	callers int
	// lastResults is the number of results in the last message, or 0 before the first.
	lastResults               int
	dialed, upgraded, retired bool
}

// openStream starts to connect. It needs the mutex.
func (p *pipeline) openStream(bearer string, pool *http.Transport) *stream {
	ctx, cancel := context.WithCancel(context.Background())
	s := &stream{
		owner:  p,
		bearer: bearer,
		close:  cancel,
		wakeUp: make(chan struct{}, 1),
		open:   map[uint32]*operation{},
	}
	s.idle = s.after(times.HTTPIdle, func() {
		if s.callers == 0 {
			s.retire()
		}
	})
	s.expiry = s.after(Forever, s.expire)
	p.streams = append(p.streams, s)
	go s.run(ctx, pool)
	return s
}

func (s *stream) locked(action func()) {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	action()
}

func (s *stream) after(d time.Duration, action func()) *time.Timer {
	return time.AfterFunc(d, func() { s.locked(action) })
}

func (s *stream) add(op *operation, l lane) {
	// The ids wrap around, but no operation stays open for that long.
	s.lastID++
	s.lane, op.message.ID = l, s.lastID
	s.open[s.lastID] = op
	s.callers++
	s.expireBy(op.deadline)
	s.unsent = append(s.unsent, op)
	select {
	case s.wakeUp <- struct{}{}:
	default:
	}
}

// finish gives the caller its outcome, unless it has one.
func (s *stream) finish(op *operation, body any, err error) {
	if op.finished {
		return
	}
	op.finished = true
	op.outcome.body, op.outcome.err, op.outcome.connected = body, err, s.upgraded
	close(op.done)
	if s.callers--; s.callers == 0 && s.retired {
		s.close()
	} else if s.callers == 0 {
		s.idle.Reset(times.HTTPIdle)
		s.expiry.Stop()
		s.expiresAt = time.Time{}
	}
}

func (s *stream) failAll(err error) {
	for _, op := range s.open {
		delete(s.open, op.message.ID)
		s.finish(op, nil, err)
	}
}

func (s *stream) retire() {
	s.retired = true
	s.idle.Stop()
	s.owner.streams = slices.DeleteFunc(s.owner.streams, func(each *stream) bool { return each == s })
	if s.upgraded && !s.owner.hasStream() {
		s.owner.reportStreams()
	}
	if s.callers == 0 {
		s.close()
	}
}

// abandon ends the caller's wait. An operation that is still unsent is never sent.
func (s *stream) abandon(op *operation, err error) {
	if !op.finished && !op.sent {
		delete(s.open, op.message.ID)
	}
	s.finish(op, nil, err)
}

func (s *stream) expireBy(deadline time.Time) {
	if s.expiresAt.IsZero() || deadline.Before(s.expiresAt) {
		s.expiresAt = deadline
		s.expiry.Reset(max(time.Until(deadline), minExpiryPause))
	}
}

// expire times out the overdue operations.
func (s *stream) expire() {
	now := time.Now()
	s.expiresAt = time.Time{}
	for _, op := range s.open {
		switch {
		case op.finished:
		case op.deadline.After(now):
			s.expireBy(op.deadline)
		default:
			s.timeOut(op, now)
		}
	}
}

func (s *stream) timeOut(op *operation, now time.Time) {
	if s.silentSince.IsZero() {
		s.silentSince = op.deadline.Add(-op.timeout)
	}
	// A proxy may accept the upgrade and then forward nothing.
	if s.dialed && s.lastResults == 0 && !s.isNodeBusy(now) {
		s.owner.upgradeFailed()
	}
	s.abandon(op, silence(op.timeout))
}

// isNodeBusy reports whether the size of the fleet explains the stream's silence.
func (s *stream) isNodeBusy(now time.Time) bool {
	t := s.owner.transport
	isBrief := now.Sub(s.silentSince) < times.CrowdedSilence
	return (isBrief && t.endpoints.isCrowded()) || (!s.upgraded && t.awaitsUpgrades())
}

// run is the life of the stream.
func (s *stream) run(ctx context.Context, pool *http.Transport) {
	err := s.serve(ctx, pool)
	var wasIdle bool
	s.locked(func() {
		wasIdle = s.upgraded && s.callers == 0 && !s.retired
		// A failed dial says nothing about upgrades, and neither does the client's own close.
		if s.dialed && ctx.Err() == nil && s.lastResults == 0 {
			s.owner.upgradeFailed()
		}
		s.retire()
		s.failAll(err)
		s.expiry.Stop()
	})
	// No call has seen this end.
	t, at := s.owner.transport, s.owner.endpoint.at
	if wasIdle && ask(t.endpoints, func(p *connectionPolicy, now time.Duration) bool { return p.dismissed(now, at) }) {
		t.onIdleStreamEnd()
	}
}

// serve returns the error for the operations that are open when the connection ends.
func (s *stream) serve(ctx context.Context, pool *http.Transport) error {
	socket, err := s.upgrade(ctx, pool)
	if err != nil {
		s.locked(func() {
			// If the cause also affects unary calls, they diagnose it.
			if s.dialed {
				err = errNoStream
			}
		})
		return err
	}
	context.AfterFunc(ctx, socket.Close)
	s.locked(func() {
		s.upgraded, s.owner.fallback = true, false
		// The time of the handshake is no silence of the stream.
		if s.callers > 0 {
			s.silentSince = time.Now()
		}
		if !s.retired {
			s.owner.reportStreams()
		}
	})
	go s.write(ctx, socket)
	return s.read(socket)
}

// upgrade prefers an idle connection of the pool, such as that of the probe before the first acquire.
func (s *stream) upgrade(ctx context.Context, pool *http.Transport) (*websocket.Conn, error) {
	t := s.owner.transport
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	giveUp := time.AfterFunc(Forever, cancel)
	defer giveUp.Stop()
	// A proxy may never respond to an upgrade. The handshake then continues without its callers. Where upgrades
	// work, or in a large fleet, a slow one means a busy node, which many unary calls would only make busier.
	slow := s.after(Forever, func() {
		if !s.upgraded && !s.owner.proven {
			s.owner.fallback = true
			s.failAll(errNoStream)
		}
	})
	defer slow.Stop()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		// The pool starts again if an idle connection turns out to be closed.
		GetConn: func(string) { s.locked(func() { s.dialed = false }) },
		GotConn: func(httptrace.GotConnInfo) {
			s.locked(func() { s.dialed = true })
			if t.awaitsUpgrades() {
				giveUp.Reset(times.MaxCrowdedHandshake)
				return
			}
			slow.Reset(t.upgradePatience())
			giveUp.Reset(dialTimeout)
		},
	})
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.url(s.owner.endpoint.address, "Pipeline"), nil)
	if err != nil {
		return nil, err
	}
	authorize(request, s.bearer)
	return websocket.Upgrade(pool, request)
}

func (s *stream) write(ctx context.Context, socket *websocket.Conn) {
	var batch protobuf.Writer
	for {
		select {
		case <-s.wakeUp:
		case <-ctx.Done():
			return
		}
		// Go runs a woken goroutine next, so without a yield each batch would have one operation.
		if s.isShared() {
			runtime.Gosched()
		}
		for s.nextBatch(&batch) {
			// The reader reports a broken connection, after the results and the error that have already arrived.
			if socket.Write(batch.Data) != nil {
				return
			}
		}
	}
}

// isShared reports whether other callers may be about to add operations.
func (s *stream) isShared() (shared bool) {
	s.locked(func() { shared = s.callers > 1 || s.lastResults > 1 })
	return shared
}

// nextBatch encodes the next message, or returns false if there is nothing to send.
func (s *stream) nextBatch(batch *protobuf.Writer) bool {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	batch.Data = batch.Data[:0]
	taken := 0
	for count := 0; taken < len(s.unsent) && count < maxBatchOperations && len(batch.Data) < fullBatchBytes; taken++ {
		if op := s.unsent[taken]; !op.finished {
			count++
			op.sent = true
			op.message.TimeoutMs = toMillis(max(time.Until(op.deadline), time.Millisecond))
			// Concatenated messages are one message with all their operations.
			(&pb.PipelineRequest{Operations: []pb.Operation{op.message}}).Encode(batch)
		}
	}
	s.unsent = slices.Delete(s.unsent, 0, taken)
	return len(batch.Data) > 0
}

func (s *stream) read(socket *websocket.Conn) error {
	var message pb.PipelineResponse
	for {
		data, isText, err := socket.Read(maxMessageBytes)
		if err != nil {
			return err
		}
		if isText {
			return s.endError(data)
		}
		from := protobuf.Reader{Data: data}
		message = pb.PipelineResponse{Results: message.Results[:0]}
		if message.Decode(&from, len(data)); from.Malformed || len(message.Results) == 0 {
			return errors.New("a message of the stream is not one of a Fencepost node")
		}
		s.deliver(&message)
	}
}

func (s *stream) deliver(message *pb.PipelineResponse) {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	s.lastResults, s.silentSince = len(message.Results), time.Time{}
	s.owner.proven, s.owner.pause = true, 0
	s.owner.transport.hasStreamed.Store(true)
	for _, result := range message.Results {
		if op := s.open[result.ID]; op != nil {
			body, err := responseOf(&result, message.Header)
			delete(s.open, op.message.ID)
			s.finish(op, body, err)
		}
	}
}

// endError returns the error with which the node ended the stream.
func (s *stream) endError(data []byte) error {
	failure := endOfStreamError(data)
	if failure == nil {
		return io.EOF
	}
	if failure.Code == codeUnauthenticated || failure.Code == codePermissionDenied {
		// The token may have been replaced since the handshake.
		failure.Retryable = failure.Retryable || s.owner.transport.wasRotated(s.bearer)
	} else {
		// Only a denial states the outcome of all operations. Other errors describe one message.
		failure.OutcomeUnknown = true
	}
	return failure
}
