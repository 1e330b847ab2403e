package fencepost

import (
	"context"
	"encoding/json"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	pb "fencepost.invalid/fencepost/internal/generated"
)

// object is a message in the JSON form of protobuf. Its values may also be messages.
type object = map[string]any

// received is a call or a pipelined operation that reached a [fakeNode].
type received struct {
	*pb.AcquireRequest
	Leases        []*pb.LeaseRef
	Lease         *pb.LeaseRef
	Outcome       string
	StartRevision int64
	lifeline      *pb.LifelineRequest

	method  string
	node    *fakeNode
	stream  grpc.ServerStream
	timeout time.Duration
	// A script may set these to end the call with an error.
	err      error
	trailers metadata.MD
}

func (c *received) context() context.Context { return c.stream.Context() }

// connection returns the client's address.
func (c *received) connection() string {
	from, _ := peer.FromContext(c.context())
	return from.Addr.String()
}

func (c *received) closeConnection() {
	conn, _ := c.node.connections.Load(c.connection())
	conn.(net.Conn).Close()
}

func (c *received) header(name string) string {
	return strings.Join(metadata.ValueFromIncomingContext(c.context(), name), ",")
}

func (c *received) send(body object) { c.stream.SendMsg(responseFrom(c.method, body)) }

// A script responds to a call. It returns the fields of the response, or nil for none.
type script func(call *received) object

// fakeNode grants, renews and releases everything, unless a script replaces a method.
type fakeNode struct {
	net.Listener
	server  *grpc.Server
	address string
	// streams counts the open Pipeline streams.
	streams atomic.Int64
	// connections has each accepted connection under the client's address.
	connections sync.Map

	mu      sync.Mutex
	scripts map[string]script
	calls   []*received
}

func newFakeNode(t *testing.T, options ...grpc.ServerOption) *fakeNode {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	node := &fakeNode{Listener: listener, address: listener.Addr().String()}
	node.scripts = map[string]script{"Acquire": grant, "Renew": renewAll, "Pipeline": node.pipeline}
	node.server = grpc.NewServer(append(options, grpc.UnknownServiceHandler(node.serve))...)
	go node.server.Serve(node)
	t.Cleanup(node.server.Stop)
	return node
}

func (n *fakeNode) Accept() (net.Conn, error) {
	conn, err := n.Listener.Accept()
	if err == nil {
		n.connections.Store(conn.RemoteAddr().String(), conn)
	}
	return conn, err
}

func (n *fakeNode) serve(_ any, stream grpc.ServerStream) error {
	name, _ := grpc.MethodFromServerStream(stream)
	call := &received{method: path.Base(name), node: n, stream: stream}
	if deadline, ok := stream.Context().Deadline(); ok {
		call.timeout = time.Until(deadline)
	}
	request := newMessage(call.method + "Request")
	if call.method != "Pipeline" {
		if err := stream.RecvMsg(request); err != nil {
			return err
		}
	}
	if body := n.respond(call, request); body != nil {
		call.send(body)
	}
	stream.SetTrailer(call.trailers)
	return call.err
}

func (n *fakeNode) respond(call *received, request proto.Message) object {
	call.AcquireRequest = &pb.AcquireRequest{}
	switch request := request.(type) {
	case *pb.AcquireRequest:
		call.AcquireRequest = request
	case *pb.WithdrawRequest:
		call.Domain, call.RequestId = request.Domain, request.RequestId
	case *pb.GetRequest:
		call.Domain = request.Domain
	case *pb.RenewRequest:
		call.Leases = request.Leases
	case *pb.ReleaseRequest:
		call.Lease = request.Lease
		if request.Outcome != 0 {
			call.Outcome = request.Outcome.String()
		}
	case *pb.WatchRequest:
		call.StartRevision = request.StartRevision
	case *pb.LifelineRequest:
		call.lifeline = request
	}
	n.mu.Lock()
	n.calls = append(n.calls, call)
	respond := n.scripts[call.method]
	n.mu.Unlock()
	if respond == nil {
		return object{}
	}
	return respond(call)
}

// pipeline is the script that serves a stream. It passes each operation to the script of its unary call.
func (n *fakeNode) pipeline(call *received) object {
	n.streams.Add(1)
	defer n.streams.Add(-1)
	var sending sync.Mutex
	for {
		var batch pb.PipelineRequest
		if call.stream.RecvMsg(&batch) != nil {
			return nil
		}
		for _, operation := range batch.Operations {
			go func() {
				if response := n.operate(call.stream, operation); response != nil {
					sending.Lock()
					defer sending.Unlock()
					call.stream.SendMsg(response)
				}
			}()
		}
	}
}

func (n *fakeNode) operate(stream grpc.ServerStream, operation *pb.Operation) *pb.PipelineResponse {
	fields := operation.ProtoReflect()
	kind := fields.WhichOneof(fields.Descriptor().Oneofs().ByName("operation"))
	method := strings.TrimSuffix(string(kind.Message().Name()), "Request")
	call := &received{method: method, node: n, stream: stream, timeout: fromMillis(operation.TimeoutMs)}
	body := n.respond(call, fields.Get(kind).Message().Interface())

	result := &pb.OperationResult{Id: operation.Id}
	response := &pb.PipelineResponse{Results: []*pb.OperationResult{result}}
	if failure := nodeError(status.Convert(call.err).Message(), call.trailers); failure != nil {
		result.Result = &pb.OperationResult_Error{Error: &pb.OperationError{
			Reason: failure.Code, Message: failure.Message, OutcomeUnknown: failure.OutcomeUnknown,
			RetryDelayMs: toMillis(failure.retryDelay), Revision: failure.revision,
		}}
		return response
	}
	if body == nil {
		return nil
	}
	message := responseFrom(method, body)
	response.Header = message.GetHeader()
	result.ProtoReflect().Set(result.ProtoReflect().Descriptor().Fields().ByName(kind.Name()), protoreflect.ValueOf(message.ProtoReflect()))
	return response
}

func newMessage(name string) proto.Message {
	kind, err := protoregistry.GlobalTypes.FindMessageByName(pb.File_fencepost_goclient_lease_proto.Package().Append(protoreflect.Name(name)))
	if err != nil {
		panic(err)
	}
	return kind.New().Interface()
}

// responseFrom adds a header unless the body has one.
func responseFrom(method string, body object) response {
	fields := object{"header": object{"cluster": "test", "incarnation": "first", "revision": 100, "nodeId": "n1", "leaderId": "n1"}}
	for name, value := range body {
		if message, ok := value.(proto.Message); ok {
			value = json.RawMessage(protojson.Format(message))
		}
		fields[name] = value
	}
	data, _ := json.Marshal(fields)
	message := newMessage(method + "Response").(response)
	// A client skips the fields of a newer node.
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(data, message); err != nil {
		panic(err)
	}
	return message
}

// hang never responds.
func hang(call *received) object {
	<-call.context().Done()
	call.err = call.context().Err()
	return nil
}

// drop closes the connection, as if the response had been lost.
func drop(call *received) object {
	call.closeConnection()
	return hang(call)
}

// failWith responds with an error. The other trailers follow as names and values.
func failWith(reason, outcome string, more ...string) script {
	return func(call *received) object {
		call.err = status.Error(codes.Unavailable, "the node's message")
		call.trailers = metadata.Pairs(slices.Concat(more, []string{"fencepost-reason", reason, "fencepost-outcome", outcome})...)
		return nil
	}
}

// proxyError responds as a proxy does by itself.
func proxyError(code codes.Code) script {
	return func(call *received) object {
		call.err = status.Error(code, "the proxy's message")
		return nil
	}
}

// onBothPaths runs a test against a node with streams, and against one whose proxy forwards none.
func onBothPaths(t *testing.T, test func(t *testing.T, node *fakeNode)) {
	t.Run("stream", func(t *testing.T) { test(t, newFakeNode(t)) })
	t.Run("unary", func(t *testing.T) {
		node := newFakeNode(t)
		node.on("Pipeline", proxyError(codes.Unimplemented))
		test(t, node)
	})
}
