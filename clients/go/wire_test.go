package fencepost

import (
	"encoding/json"
	"testing"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/protobuf"
)

func decodeEnded(data string) (end pb.Ended, malformed bool) {
	from := protobuf.Reader{Data: []byte(data)}
	end.Decode(&from, len(data))
	return end, from.Malformed
}

func TestFieldsAndReasonsOfANewerNodeAreIgnored(t *testing.T) {
	end, malformed := decodeEnded("\x78\x81\x01" + "\x7912345678" + "\x7a\x02ab" + "\x7d1234" + "\x10\x63" + "\x1a\x03ops")
	equal(t, end, pb.Ended{By: "ops"})
	equal(t, malformed, false)
}

// A node rejects a JSON key that it does not know, so a new field must not reach the previous release unless it is used.
func TestARequestOmitsTheFieldsThatItDoesNotUse(t *testing.T) {
	for _, request := range []any{
		pb.AcquireRequest{}, pb.RenewRequest{}, pb.ReleaseRequest{}, pb.WithdrawRequest{},
		pb.VerifyRequest{}, pb.GetRequest{}, pb.ListRequest{}, pb.WatchRequest{},
	} {
		if data, _ := json.Marshal(request); string(data) != "{}" {
			t.Errorf("an empty %T is sent as %s", request, data)
		}
	}
}

func TestAMalformedMessageIsDetected(t *testing.T) {
	for name, data := range map[string]string{
		"a truncated number":         "\x28\x80",
		"a truncated string":         "\x1a\x03op",
		"a huge length":              "\x1a\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
		"a field beyond its message": "\x0a\x02\x0a\x01a",
		"an unknown wire type":       "\x7f",
	} {
		if _, malformed := decodeEnded(data); !malformed {
			t.Errorf("%s was accepted", name)
		}
	}
}
