package fencepost

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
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
	message  *pb.Operation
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

// stream is one call of the Pipeline method. The mutex of its [pipeline] guards it. The methods add, finish,
// failAll, retire, retireSilent, abandon, expireBy and expire need that mutex. The others take it.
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
	lastResults int
	// started is true once the link has a connection for the stream.
	started, retired bool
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
	s.idle = s.after(times.StreamIdle, func() {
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
	s.lane, op.message.Id = l, s.lastID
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
	op.outcome.body, op.outcome.err, op.outcome.connected = body, err, op.sent
	close(op.done)
	if s.callers--; s.callers == 0 && s.retired {
		s.close()
	} else if s.callers == 0 {
		s.idle.Reset(times.StreamIdle)
		s.expiry.Stop()
		s.expiresAt = time.Time{}
	}
}

func (s *stream) failAll(err error) {
	for _, op := range s.open {
		delete(s.open, op.message.Id)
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

// retireSilent keeps a stream that only waits for its connection, which the connection policy judges.
func (s *stream) retireSilent() {
	if s.started {
		s.retire()
	}
}

// abandon ends the caller's wait. An operation that is still unsent is never sent.
func (s *stream) abandon(op *operation, err error) {
	if !op.finished && !op.sent {
		delete(s.open, op.message.Id)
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
			s.abandon(op, silence(op.timeout))
			// A busy node would pay more for a new stream than for the operation.
			if op.timeout >= times.CrowdedSilence || !s.owner.transport.endpoints.awaitsHandshakes() {
				s.retireSilent()
			}
		}
	}
}

// run is the life of the stream.
func (s *stream) run(ctx context.Context) {
	defer s.close()
	p := s.owner
	call, err := p.link.open(ctx, "Pipeline", duplexStream, s.bearer, time.Time{})
	if err == nil {
		s.locked(func() { s.started = true })
		go s.write(ctx, call)
		err = s.read(call)
	}
	var wasIdle bool
	s.locked(func() {
		wasIdle = s.started && s.callers == 0 && !s.retired
		if failure, ok := err.(*Error); ok {
			err = s.endError(failure)
		}
		s.retire()
		s.failAll(err)
		s.idle.Stop()
		s.expiry.Stop()
	})
	if wasIdle && p.transport.endpoints.dismiss(p.endpoint, p.link) {
		p.transport.onIdleStreamEnd()
	}
}

func (s *stream) write(ctx context.Context, call grpc.ClientStream) {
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
		for batch := s.nextBatch(); len(batch) > 0; batch = s.nextBatch() {
			// The reader reports a broken connection, after the results and the error that have already arrived.
			if call.SendMsg(&pb.PipelineRequest{Operations: batch}) != nil {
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

// nextBatch returns the operations of the next message, or none.
func (s *stream) nextBatch() []*pb.Operation {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	batch := make([]*pb.Operation, 0, min(len(s.unsent), maxBatchOperations))
	taken := 0
	for size := 0; taken < len(s.unsent) && len(batch) < maxBatchOperations && size < fullBatchBytes; taken++ {
		if op := s.unsent[taken]; !op.finished {
			op.sent = true
			op.message.TimeoutMs = toMillis(max(time.Until(op.deadline), time.Millisecond))
			batch = append(batch, op.message)
			size += proto.Size(op.message)
		}
	}
	s.unsent = slices.Delete(s.unsent, 0, taken)
	return batch
}

// read returns the error with which the stream has ended.
func (s *stream) read(call grpc.ClientStream) error {
	for {
		var message pb.PipelineResponse
		if err := receiveFrom(call, &message); err != nil {
			return err
		}
		if len(message.Results) == 0 {
			return errors.New("a message of the stream is not one of a Fencepost node")
		}
		s.deliver(&message)
	}
}

func (s *stream) deliver(message *pb.PipelineResponse) {
	s.owner.mu.Lock()
	defer s.owner.mu.Unlock()
	s.lastResults = len(message.Results)
	for _, result := range message.Results {
		if op := s.open[result.Id]; op != nil {
			body, err := responseOf(result, message.Header)
			delete(s.open, op.message.Id)
			s.finish(op, body, err)
		}
	}
}

// endError returns the error for the operations of a stream that a node or a proxy has rejected. It needs the mutex.
func (s *stream) endError(failure *Error) *Error {
	if failure.isUnknownMethod && s.lastResults == 0 {
		s.owner.unaryOnly = true
		return errNoStream
	}
	if failure.Code == codeUnauthenticated || failure.Code == codePermissionDenied {
		// The token may have been replaced since the start of the stream.
		failure.Retryable = failure.Retryable || s.owner.transport.wasRotated(s.bearer)
	} else {
		// Only a denial states the outcome of all operations. Other errors describe one message.
		failure.OutcomeUnknown = true
	}
	return failure
}
