package fencepost

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"fencepost.invalid/fencepost/internal/times"
)

const (
	servicePath = "/fencepost.v1.LeaseService/"
	// maxMessageBytes leaves ample room for a page of 1 MiB.
	maxMessageBytes = 16 << 20
	// windowBytes is the fixed size of HTTP/2's windows. To size them itself, gRPC sends a ping after almost every
	// response, which costs the nodes a tenth of their CPU time.
	windowBytes = 1 << 20
	// readBufferBytes replaces gRPC's 32 KiB, which would be a third of all that a new client allocates.
	readBufferBytes = 8 << 10
)

// link is one gRPC connection.
type link struct {
	conn *grpc.ClientConn
	// turn is the number of the name's IP addresses that the connection skips.
	turn     uint32
	pipeline pipeline
	// setupErr is the error of the last dial or handshake, or nil. gRPC passes on only its text.
	setupErr atomic.Pointer[error]
	// dialledAt is the time of the policy at which TCP's handshake has succeeded, or 0.
	dialledAt atomic.Int64

	// The mutex of [endpoints] guards the other fields, whose times are those of the policy.
	openedAt, usedAt, respondedAt time.Duration
	// users counts the attempts and watches in flight.
	users int
	idle  *time.Timer
}

// newLink returns a link that connects at its first call. It ignores HTTPS_PROXY, as the other clients do. That is
// usually meant for traffic to the internet, and would put one more point of failure before every node.
func (t *transport) newLink(to *endpoint, turn uint32, isLifeline bool) *link {
	l := &link{turn: turn, openedAt: t.endpoints.now(), respondedAt: longAgo}
	l.pipeline.transport, l.pipeline.endpoint, l.pipeline.link = t, to, l
	setup := &dialer{transport: t, link: l, noTCPKeepAlive: isLifeline}
	// The connection policy gives up a slow handshake, except for that of a lifeline.
	connectLimit := times.MaxCrowdedHandshake
	pings := keepalive.ClientParameters{Time: times.Keepalive, Timeout: times.KeepaliveTimeout}
	if isLifeline {
		// A close after a ping's timeout would look like a death.
		connectLimit, pings.Time = times.LifelineConnect, Forever
	}
	conn, err := grpc.NewClient("passthrough:///"+to.address,
		grpc.WithContextDialer(setup.dialInTurn),
		grpc.WithTransportCredentials(setup.credentials()),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: connectLimit}),
		grpc.WithKeepaliveParams(pings),
		grpc.WithStaticStreamWindowSize(windowBytes),
		grpc.WithStaticConnWindowSize(windowBytes),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageBytes)),
		grpc.WithReadBufferSize(readBufferBytes),
		grpc.WithNoProxy(),
		grpc.WithDisableRetry(),
	)
	if err != nil {
		// NewClient does no I/O, the address has been validated, and the options are constant.
		panic("fencepost: " + err.Error())
	}
	l.conn = conn
	return l
}

// handshakeLimit returns how long the link may wait behind the connections of a large fleet. The first link's limit is short
// enough for a call to try a second link. Each replacement gets twice the time, because a fleet that dials at a constant
// rate keeps an overloaded cluster overloaded.
func (l *link) handshakeLimit() time.Duration {
	return min(times.CrowdedHandshake<<min(l.turn, 10), times.MaxCrowdedHandshake)
}

// close ends all calls. It does not wait, because gRPC tries for seconds to say goodbye on a blocked connection.
func (l *link) close() { go l.conn.Close() }

func (l *link) isConnecting() bool { return l.conn.GetState() == connectivity.Connecting }

// awaitDraining returns true when an established connection takes no more calls, as after a GOAWAY.
func (l *link) awaitDraining(ctx context.Context) bool {
	return l.conn.WaitForStateChange(ctx, connectivity.Ready)
}

// callContext hides the caller's deadline from gRPC, which would pass it to the node.
type callContext struct {
	context.Context
	deadline time.Time
}

func (c callContext) Deadline() (time.Time, bool) { return c.deadline, !c.deadline.IsZero() }

// open starts a call, once the link has a connection. After an error, nothing has reached the node. A zero deadline
// tells the node that there is none.
func (l *link) open(ctx context.Context, method string, kind *grpc.StreamDesc, bearer string, deadline time.Time) (grpc.ClientStream, error) {
	// This also replaces the metadata that the caller's context has for its own services.
	headers := metadata.MD{}
	if bearer != "" {
		headers.Set("authorization", "Bearer "+bearer)
	}
	call, err := l.conn.NewStream(callContext{metadata.NewOutgoingContext(ctx, headers), deadline}, kind, servicePath+method)
	if cause := l.setupErr.Load(); cause != nil && status.Code(err) == codes.Unavailable {
		return nil, *cause
	}
	return call, err
}

var (
	unaryCall    = &grpc.StreamDesc{}
	serverStream = &grpc.StreamDesc{ServerStreams: true}
	duplexStream = &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}
)

// receiveFrom reads the next message of a call. The error is an [Error] if the node or a proxy has rejected the call.
func receiveFrom(call grpc.ClientStream, message proto.Message) error {
	err := call.RecvMsg(message)
	ending, hasStatus := status.FromError(err)
	if err == nil || !hasStatus {
		return err
	}
	if failure := nodeError(ending.Message(), call.Trailer()); failure != nil {
		return failure
	}
	switch ending.Code() {
	case codes.Unimplemented, codes.PermissionDenied, codes.Unauthenticated, codes.Unknown:
		// While its node is down, a proxy responds with other codes.
		failure := unexpected("%.300s (%v): check that this is a node's clientAddress (port 7101 by default)",
			ending.Message(), ending.Code())
		failure.isUnknownMethod = ending.Code() == codes.Unimplemented || ending.Code() == codes.PermissionDenied
		return failure
	}
	return errors.New(ending.Message())
}

// nodeError returns the error that a node describes in the trailers of a call, or nil if they have none.
func nodeError(message string, trailers metadata.MD) *Error {
	value := func(name string) string {
		if values := trailers.Get(name); len(values) > 0 {
			return values[0]
		}
		return ""
	}
	reason := value("fencepost-reason")
	if reason == "" {
		return nil
	}
	delay, err := strconv.ParseUint(value("retry-delay-ms"), 10, 32)
	revision, _ := strconv.ParseInt(value("fencepost-revision"), 10, 64)
	return &Error{
		Code:           reason,
		Message:        message,
		Retryable:      err == nil && value("fencepost-permanent") != "true",
		OutcomeUnknown: value("fencepost-outcome") != "not-done",
		retryDelay:     fromMillis(uint32(delay)),
		revision:       revision,
	}
}
