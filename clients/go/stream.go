package fencepost

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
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
// failAll, retire, abandon, expireBy and expire need that mutex. The others take it.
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
func (p *pipeline) openStream(bearer string) *stream {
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
	go s.run(ctx)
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
	op.finished, op.outcome = true, outcome{body: body, err: err, connected: s.upgraded}
	close(op.done)
	if s.callers--; s.callers == 0 && s.retired {
		s.close()
	} else if s.callers == 0 {
		s.idle.Reset(times.HTTPIdle)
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
			// A proxy may accept the upgrade and then forward nothing.
			if s.dialed && s.lastResults == 0 {
				s.owner.upgradeFailed()
			}
			s.abandon(op, silence(op.timeout))
		}
	}
}

// run is the life of the stream.
func (s *stream) run(ctx context.Context) {
	conn, err := s.owner.dial(ctx, "tcp", s.owner.address)
	if err == nil {
		err = s.serve(ctx, conn)
	}
	s.locked(func() {
		// A failed dial says nothing about upgrades, and neither does the client's own close.
		if conn != nil && ctx.Err() == nil && s.lastResults == 0 {
			s.owner.upgradeFailed()
		}
		s.retire()
		s.failAll(err)
		s.expiry.Stop()
	})
}

// serve returns the error for the operations that are open when the connection ends.
func (s *stream) serve(ctx context.Context, conn net.Conn) error {
	t := s.owner.transport
	s.locked(func() { s.dialed = true })
	// A proxy may never respond to an upgrade. The handshake then continues without its callers. Where upgrades
	// work, or in a large fleet, a slow one means a busy node, which many unary calls would only make busier.
	slow := s.after(min(t.minTimeout/2+t.liveness.spread(), t.callTimeout/4), func() {
		if !s.upgraded && !s.owner.proven {
			s.owner.fallback = true
			s.failAll(errNoStream)
		}
	})
	defer slow.Stop()
	socket, err := s.upgrade(ctx, conn)
	if err != nil {
		conn.Close()
		// If the cause also affects unary calls, they diagnose it.
		return errNoStream
	}
	context.AfterFunc(ctx, socket.Close)
	s.locked(func() { s.upgraded, s.owner.fallback = true, false })
	go s.write(ctx, socket)
	return s.read(socket)
}

func (s *stream) upgrade(ctx context.Context, conn net.Conn) (*websocket.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	request, err := http.NewRequest(http.MethodGet, s.owner.transport.url(s.owner.address, "Pipeline"), nil)
	if err != nil {
		return nil, err
	}
	authorize(request, s.bearer)
	return websocket.Upgrade(conn, request)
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
	s.lastResults = len(message.Results)
	s.owner.proven, s.owner.pause = true, 0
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
