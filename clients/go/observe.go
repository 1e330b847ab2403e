package fencepost

import (
	"context"
	"encoding/binary"
	"io"
	"iter"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
)

const (
	// firstMessageTimeout limits the wait for the message with which a node starts every watch.
	firstMessageTimeout = 4 * time.Second
	// idleWatchTimeout exceeds the 10 s after which a node reports progress on an idle watch.
	idleWatchTimeout = 15 * time.Second
	// watchPause is the longest pause before a broken watch is replaced.
	watchPause = 400 * time.Millisecond
	// endOfStreamFlag marks the last envelope of a Connect stream.
	endOfStreamFlag = 0x02
)

// ObserveLeader yields the current lease on domain, and then each change of it. A nil lease means that the domain has no
// holder. After a broken connection the sequence continues with the current lease, so it can skip holders.
//
// The sequence ends when ctx ends. It ends with an error if the client is closed, if no node responds for
// [Config.CallTimeout], or if a retry cannot help.
func (c *Client) ObserveLeader(ctx context.Context, domain string) iter.Seq2[*LeaseInfo, error] {
	return func(yield func(*LeaseInfo, error) bool) {
		observing, cancel := c.untilClosed(ctx)
		defer cancel()
		o := observer{domain: domain, yield: yield, token: -1}
		for !o.stopped && ctx.Err() == nil {
			if err := o.follow(observing, c); err != nil {
				if ctx.Err() == nil {
					yield(nil, err)
				}
				return
			}
		}
	}
}

type observer struct {
	domain string
	yield  func(*LeaseInfo, error) bool
	// token belongs to the lease that was yielded last. It is 0 for no holder, and -1 at the start.
	token   int64
	stopped bool
}

// report yields the lease unless it was the last one yielded.
func (o *observer) report(lease *LeaseInfo) {
	var token int64
	if lease != nil {
		token = lease.Token
	}
	if token != o.token && !o.stopped {
		o.token = token
		o.stopped = !o.yield(lease, nil)
	}
}

// follow reads the domain and watches it from that revision on. It returns nil if a new start may succeed.
func (o *observer) follow(ctx context.Context, c *Client) error {
	state, err := read[pb.GetResponse](ctx, c, "Get", pb.GetRequest{Domain: o.domain})
	if err != nil {
		return err
	}
	current := state.Domain.Lease
	if o.report(infoOf(current, state.Header)); o.stopped {
		return nil
	}
	request := pb.WatchRequest{Prefix: o.domain, StartRevision: state.Header.Revision + 1}
	failure := c.transport.watch(ctx, request, func(message *pb.WatchResponse) bool {
		if message.Compacted != nil || message.Header.Incarnation != state.Header.Incarnation {
			return false
		}
		if message.Events == nil {
			return true
		}
		events := message.Events.Events
		for at, event := range events {
			// The prefix also matches longer names.
			if event.Granted != nil && event.Granted.Domain == o.domain {
				current = *event.Granted
			} else if event.Ended != nil && event.Ended.Lease == refOf(current) {
				current = pb.Lease{}
			}
			// A handoff ends one lease and grants the next in one revision, so the domain is never free.
			if at == len(events)-1 || events[at+1].Revision != event.Revision {
				o.report(infoOf(current, message.Header))
			}
		}
		return !o.stopped
	})
	if failure != nil && !failure.Retryable && !isWrongEndpoint(failure) {
		return failure
	}
	if !o.stopped {
		pause(ctx, watchPause)
	}
	return nil
}

// watch passes the messages of one Watch stream to handle, until handle returns false or the stream ends.
func (t *transport) watch(ctx context.Context, request pb.WatchRequest, handle func(*pb.WatchResponse) bool) *Error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := func(d time.Duration) *time.Timer { return time.AfterFunc(d, func() { cancel(silence(d)) }) }
	timer := limit(firstMessageTimeout)
	defer func() { timer.Stop() }()

	x := t.newExchange(ctx, t.endpoints.choose(), reads)
	payload := encode(request)
	envelope := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(payload))), payload...)
	stream, failure := x.post("Watch", "application/connect+json", envelope, 0)
	if failure != nil {
		return failure
	}
	defer stream.Close()
	for {
		data, failure := x.readEnvelope(stream)
		// The time that the consumer takes is not a silence of the node.
		timer.Stop()
		var message *pb.WatchResponse
		if failure == nil {
			message, failure = decode[pb.WatchResponse](x, data)
		}
		if failure != nil || !handle(message) {
			return failure
		}
		timer = limit(idleWatchTimeout)
	}
}

// readEnvelope returns the next message of a stream. The end of the stream is an error, because a watch has none.
func (x *exchange) readEnvelope(stream io.Reader) ([]byte, *Error) {
	var prefix [5]byte
	if _, err := io.ReadFull(stream, prefix[:]); err != nil {
		return nil, x.broken(err)
	}
	size := binary.BigEndian.Uint32(prefix[1:])
	if size > maxMessageBytes {
		return nil, x.fail(unexpected("a message of the watch has %d bytes", size))
	}
	data := make([]byte, size)
	if _, err := io.ReadFull(stream, data); err != nil {
		return nil, x.broken(err)
	}
	if prefix[0]&endOfStreamFlag == 0 {
		return data, nil
	}
	if failure := endOfStreamError(data); failure != nil {
		return nil, x.fail(failure)
	}
	return nil, x.broken(io.EOF)
}
