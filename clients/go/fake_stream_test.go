package fencepost

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/protobuf"
)

// The first bytes of unfragmented WebSocket frames.
const (
	textFrame   = 0x81
	binaryFrame = 0x82
)

// onBothPaths runs a test against a node with streams, and against one without.
func onBothPaths(t *testing.T, test func(t *testing.T, node *fakeNode)) {
	t.Run("stream", func(t *testing.T) { test(t, newFakeNode(t)) })
	t.Run("unary", func(t *testing.T) {
		node := newFakeNode(t)
		node.on("Pipeline", status(http.StatusNotFound, ""))
		test(t, node)
	})
}

type fakeStream struct {
	net.Conn
	from *bufio.Reader
}

func acceptUpgrade(call *received) fakeStream {
	conn, buffered, _ := http.NewResponseController(call.writer).Hijack()
	io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	return fakeStream{conn, buffered.Reader}
}

// next returns the operations of the next message. It returns none at the end of the stream.
func (s fakeStream) next() []pb.Operation {
	take := func(size uint64) []byte {
		data := make([]byte, size)
		io.ReadFull(s.from, data)
		return data
	}
	head := take(2)
	size := uint64(head[1] & 0x7f)
	if size == 126 {
		size = uint64(binary.BigEndian.Uint16(take(2)))
	} else if size == 127 {
		size = binary.BigEndian.Uint64(take(8))
	}
	mask, data := take(4), take(size)
	for at := range data {
		data[at] ^= mask[at%4]
	}
	var request pb.PipelineRequest
	request.Decode(&protobuf.Reader{Data: data}, len(data))
	if head[0] != binaryFrame {
		return nil
	}
	return request.Operations
}

func (s fakeStream) send(first byte, data []byte) {
	s.Write(append(binary.BigEndian.AppendUint64([]byte{first, 127}, uint64(len(data))), data...))
}

// pipeline is the script that serves a stream. It passes each operation to the script of its unary call.
func (n *fakeNode) pipeline(call *received) object {
	s := acceptUpgrade(call)
	defer s.Close()
	n.streams.Add(1)
	defer n.streams.Add(-1)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for batch := s.next(); len(batch) > 0; batch = s.next() {
		for _, operation := range batch {
			go n.operate(s, call.request.Clone(ctx), operation)
		}
	}
	return nil
}

func (n *fakeNode) operate(s fakeStream, request *http.Request, operation pb.Operation) {
	defer func() {
		if recover() != nil {
			s.Close()
		}
	}()
	var fields map[string]json.RawMessage
	json.Unmarshal(encode(operation), &fields)
	var kind string
	for _, method := range []string{"Acquire", "Renew", "Release", "Withdraw"} {
		if name := strings.ToLower(method); fields[name] != nil {
			kind, request.URL.Path = name, method
		}
	}
	request.Body = io.NopCloser(bytes.NewReader(fields[kind]))
	request.Header.Set("Connect-Timeout-Ms", fmt.Sprint(operation.TimeoutMs))
	got := httptest.NewRecorder()
	n.ServeHTTP(got, request)

	response := pb.PipelineResponse{}
	result := pb.OperationResult{ID: operation.ID}
	if got.Code == http.StatusOK {
		json.Unmarshal(got.Body.Bytes(), &response)
		json.Unmarshal(fmt.Appendf(nil, "{%q: %s}", kind, got.Body), &result)
	} else {
		failure := statusError(got.Result())
		result.Error = &pb.OperationError{
			Reason: failure.Code, Message: failure.Message, OutcomeUnknown: failure.OutcomeUnknown,
			RetryDelayMs: toMillis(failure.retryDelay), Revision: failure.revision,
		}
	}
	response.Results = []pb.OperationResult{result}
	var message protobuf.Writer
	response.Encode(&message)
	s.send(binaryFrame, message.Data)
}
