package fencepost

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoregistry"

	pb "fencepost.invalid/fencepost/internal/generated"
)

func TestAReasonOfANewerNodeIsUnspecified(t *testing.T) {
	equal(t, reasonOf(pb.EndReason_END_REASON_FORCE_RELEASED), "force_released")
	equal(t, reasonOf(pb.EndReason(99)), "unspecified")
}

// A program that has generated its own code from the API's files would otherwise panic at its start.
func TestTheMessagesLeaveThePublicNamesFree(t *testing.T) {
	_, err := protoregistry.GlobalFiles.FindFileByPath("fencepost/v1/lease.proto")
	is(t, err, protoregistry.NotFound)
	equal(t, protoregistry.GlobalFiles.NumFilesByPackage("fencepost.v1"), 0)
}
