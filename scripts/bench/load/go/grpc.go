package main

// Stock grpc-go for lease.proto. The few messages are built by field number, so the benchmark needs no protoc.

import (
	"crypto/tls"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
)

const service = "/fencepost.v1.LeaseService/"

const (
	acquireDomain    = 1
	acquireRequestID = 2
	acquireHolder    = 3
	acquireTTL       = 4
	acquireGranted   = 3
	leaseDomain      = 1
	leaseToken       = 2
	releaseLease     = 1
	releaseReleased  = 2
	watchPrefix      = 1
	watchEvents      = 2
	eventsEvent      = 1
)

type message []byte

func (m message) with(field protowire.Number, value []byte) message {
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), value)
}

func (m message) withNumber(field protowire.Number, value uint64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), value)
}

// each visits every value of a field.
func (m message) each(field protowire.Number, visit func(message)) {
	for len(m) > 0 {
		number, kind, start := protowire.ConsumeTag(m)
		end := start + protowire.ConsumeFieldValue(number, kind, m[start:])
		if value := m[start:end]; number == field {
			if kind == protowire.BytesType {
				value, _ = protowire.ConsumeBytes(value)
			}
			visit(value)
		}
		m = m[end:]
	}
}

func (m message) get(field protowire.Number) (last message) {
	m.each(field, func(value message) { last = value })
	return last
}

func (m message) number(field protowire.Number) uint64 {
	value, _ := protowire.ConsumeVarint(m.get(field))
	return value
}

// codec sends a message, and lends each response to a func(message). The buffer is reused, so it leaves no garbage.
type codec struct{}

func (codec) Name() string { return "proto" }

func (codec) Marshal(request any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(request.(message))}, nil
}

func (codec) Unmarshal(data mem.BufferSlice, read any) error {
	buffer := data.MaterializeToBuffer(buffers)
	defer buffer.Free()
	read.(func(message))(buffer.ReadOnlyData())
	return nil
}

// The default pool has no size between 32 KiB and 1 MiB, and clears a whole buffer for each use.
var buffers = mem.NewTieredBufferPool(4<<10, 16<<10, 32<<10, 64<<10, 256<<10, 1<<20)

func dial(endpoint string, secure *tls.Config, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	transport := insecure.NewCredentials()
	if secure != nil {
		transport = credentials.NewTLS(secure)
	}
	return grpc.NewClient(endpoint, append(options,
		grpc.WithTransportCredentials(transport),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(codec{})))...)
}
