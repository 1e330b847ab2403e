package fencepost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
)

// silence is the error of a request that got no response in this time.
type silence time.Duration

func (s silence) Error() string {
	return fmt.Sprintf("no response within %v", time.Duration(s).Round(time.Millisecond))
}

// exchange is one request with its response. It reports each result to the connection policy.
type exchange struct {
	*transport
	ctx  context.Context
	to   *endpoint
	lane lane
	link *link
	// connected is false while the request cannot have reached the node.
	connected bool
	// keepsEndpoint is true for a liveness check and a lifeline, whose failures must not move other calls.
	keepsEndpoint bool
	// sentAt is a time of the policy.
	sentAt     time.Duration
	sentBearer string
}

// newExchange uses the endpoint's link. The caller must call finish.
func (t *transport) newExchange(ctx context.Context, to *endpoint, l lane) *exchange {
	return t.exchangeOver(ctx, to, l, t.retain(to))
}

// exchangeOver uses a link that counts the exchange among its users.
func (t *transport) exchangeOver(ctx context.Context, to *endpoint, l lane, over *link) *exchange {
	x := &exchange{transport: t, ctx: ctx, to: to, lane: l, link: over, sentBearer: t.bearerToken()}
	x.sentAt = t.endpoints.now()
	return x
}

func (x *exchange) finish() { x.endpoints.release(x.to, x.link) }

// send starts a call with one request.
func (x *exchange) send(method string, kind *grpc.StreamDesc, request proto.Message, deadline time.Time) (grpc.ClientStream, error) {
	call, err := x.link.open(x.ctx, method, kind, x.sentBearer, deadline)
	if err == nil {
		x.connected = true
		// If the request cannot be sent, the next read has the reason.
		_ = call.SendMsg(request)
	}
	return call, err
}

// invoke makes a unary call. The node ends a long poll within the timeout.
func (x *exchange) invoke(method string, request, response proto.Message, timeout time.Duration) *Error {
	deadline := time.Now().Add(timeout)
	ctx, cancel := context.WithDeadlineCause(x.ctx, deadline, silence(timeout))
	defer cancel()
	x.ctx = ctx
	call, err := x.send(method, unaryCall, request, deadline)
	if err == nil {
		err = receiveFrom(call, response)
	}
	if err == nil {
		return nil
	}
	// gRPC compares the deadline with the clock, so it may be ahead of the context's timer.
	if !time.Now().Before(deadline) {
		<-ctx.Done()
	}
	return x.failed(err)
}

// checkHeader validates and records the source of a response.
func (x *exchange) checkHeader(header *pb.ResponseHeader) *Error {
	if header.GetNodeId() == "" {
		return x.fail(unexpected("the response is not one of a Fencepost node"))
	}
	failure := x.endpoints.learn(x.to, header)
	if failure == nil {
		x.report(nil)
	}
	return failure
}

func (x *exchange) fail(failure *Error) *Error {
	failure.Message = x.to.address + ": " + failure.Message
	if failure.Code == codeUnauthenticated && x.replaceBearer() {
		failure.Retryable = true
	}
	// Settings that have worked are not mistaken. A proxy responds by itself until it has loaded its routes.
	if failure.Code == CodeUnexpectedAnswer && !x.keepsEndpoint && x.endpoints.seenRevision() > 0 {
		failure.Code, failure.Retryable = CodeUnreachable, true
	}
	x.report(failure)
	return failure
}

// failed reports the error of a call or of a pipelined operation. Several operations may share it.
func (x *exchange) failed(err error) *Error {
	shared, ok := err.(*Error)
	if !ok {
		return x.broken(err)
	}
	failure := *shared
	return x.fail(&failure)
}

// replaceBearer follows a denial, and reports whether a retry may have another bearer token.
func (x *exchange) replaceBearer() bool {
	if x.wasRotated(x.sentBearer) {
		return true
	}
	return x.bearerCallback != nil && x.bearerCallback.replace(x.sentBearer)
}

// broken reports an error of the network, a timeout or a cancellation.
func (x *exchange) broken(err error) *Error {
	failure := &Error{Code: CodeUnreachable, Retryable: true, OutcomeUnknown: x.connected, cause: err}
	if context.Cause(x.ctx) == errMoved {
		failure.cause = errMoved
	} else if x.ctx.Err() != nil {
		timedOut, ok := errors.AsType[silence](context.Cause(x.ctx))
		if !ok {
			return failure
		}
		// The cause is not the context's error, which a caller would mistake for its own deadline.
		failure.cause = timedOut
	} else if mistake := x.diagnose(x.ctx, x.to.address, err); mistake != nil {
		failure.cause = mistake
		// Settings that have worked are not mistaken. The node may be in the middle of a change of its certificates.
		if x.endpoints.seenRevision() == 0 {
			failure.Code, failure.Retryable = CodeUnexpectedAnswer, false
		}
	}
	failure.Message = failure.cause.Error()
	return x.fail(failure)
}
