package fuzz

import (
	"encoding/json"
	"os"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/protobuf"
)

var responses = []string{
	`header {cluster: "c" incarnation: "i" revision: 7 node_id: "n1" leader_id: "n2" pace_ms: 250}`,
	`results {id: 1 acquire {granted {domain: "a" token: 9 metadata {key: "k" value: "v"} shared: true share {token: 1}}}}`,
	`results {acquire {queued {}}} results {acquire {not_granted {reason: NOT_GRANTED_REASON_HELD}}}`,
	`results {renew {results {live {}} results {ended {reason: END_REASON_EXPIRED by: "lifeline"}}}}`,
	`results {release {}} results {withdraw {}} results {error {message: "m"}}`,
}

// FuzzProtobuf requires the same verdict and values as Google's decoder, for the only binary message that a client reads.
func FuzzProtobuf(f *testing.F) {
	descriptor := describeResponse(f)
	for _, text := range responses {
		message := dynamicpb.NewMessage(descriptor)
		must(f, prototext.Unmarshal([]byte(text), message))
		data, err := proto.Marshal(message)
		must(f, err)
		f.Add(data)
	}
	// The field number 0, two members of a oneof, and an unknown group.
	f.Add([]byte("\x02\x00"))
	f.Add([]byte("\x12\x04\x1a\x00\x22\x00"))
	f.Add([]byte("\x7b\x7c"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var got, want pb.PipelineResponse
		from := protobuf.Reader{Data: data}
		got.Decode(&from, len(data))

		theirs := dynamicpb.NewMessage(descriptor)
		err := proto.Unmarshal(data, theirs)
		// A Go string may hold any bytes, so the reader does not validate them.
		if err != nil && (from.Malformed || strings.Contains(err.Error(), "UTF-8")) {
			return
		}
		must(t, err)
		if from.Malformed {
			if !mayHaveGroup(data) {
				t.Fatalf("rejected %v", theirs)
			}
			return
		}
		// The client's JSON path shares no code with the reader.
		text, err := protojson.Marshal(theirs)
		must(t, err)
		must(t, json.Unmarshal(text, &want))
		if !reflect.DeepEqual(got, want) {
			gotText, _ := json.Marshal(got)
			t.Fatalf("got %s, want %s", gotText, text)
		}
	})
}

// mayHaveGroup reports whether a message has a group at any depth. The reader rejects groups, which proto3 cannot declare.
func mayHaveGroup(data []byte) bool {
	_, kind, size := protowire.ConsumeField(data)
	if size < 0 {
		return false
	}
	_, _, tagSize := protowire.ConsumeTag(data)
	inner, _ := protowire.ConsumeBytes(data[tagSize:])
	return kind == protowire.StartGroupType || kind == protowire.BytesType && mayHaveGroup(inner) || mayHaveGroup(data[size:])
}

func describeResponse(t testing.TB) protoreflect.MessageDescriptor {
	data, err := os.ReadFile("../../../../proto/fencepost-v1.binpb")
	must(t, err)
	var set descriptorpb.FileDescriptorSet
	must(t, proto.Unmarshal(data, &set))
	files, err := protodesc.NewFiles(&set)
	must(t, err)
	found, err := files.FindDescriptorByName("fencepost.v1.PipelineResponse")
	must(t, err)
	return found.(protoreflect.MessageDescriptor)
}
