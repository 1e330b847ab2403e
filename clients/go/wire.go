package fencepost

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
)

// This file converts between the generated messages and the client's types.

type response interface {
	proto.Message
	GetHeader() *pb.ResponseHeader
}

// reasonOf turns END_REASON_FORCE_RELEASED into force_released. The value of a newer node has no name.
func reasonOf(value fmt.Stringer) string {
	if _, name, found := strings.Cut(value.String(), "_REASON_"); found {
		return strings.ToLower(name)
	}
	return "unspecified"
}

// toMillis rounds up, so that a short time does not become 0, which has its own meaning.
func toMillis(d time.Duration) uint32 { return uint32((d + time.Millisecond - 1) / time.Millisecond) }

func fromMillis(ms uint32) time.Duration { return time.Duration(ms) * time.Millisecond }

// ownRefOf returns what the holder of a grant renews and releases. For a reader, that is only its share.
func ownRefOf(grant *pb.Lease) *pb.LeaseRef {
	if grant.GetShare().GetToken() != 0 {
		return grant.Share
	}
	return &pb.LeaseRef{Domain: grant.Domain, Token: grant.Token}
}

// infoOf returns nil for an unset lease.
func infoOf(lease *pb.Lease, from *pb.ResponseHeader) *LeaseInfo {
	if lease.GetToken() == 0 {
		return nil
	}
	return &LeaseInfo{
		Domain:      lease.Domain,
		Token:       lease.Token,
		Issuer:      "fencepost:" + from.Cluster,
		Incarnation: from.Incarnation,
		Holder:      lease.Holder,
		Metadata:    lease.Metadata,
		TTL:         fromMillis(lease.TtlMs),
		GrantedAt:   time.UnixMilli(lease.GrantedAtUnixMs),
		Shared:      lease.Shared,
	}
}

func lossOf(lease *pb.LeaseRef, end *pb.Ended) *LostError {
	return &LostError{Domain: lease.Domain, Token: lease.Token, Reason: reasonOf(end.GetReason()), By: end.GetBy(), Note: end.GetNote()}
}

// operationOf returns a request as a pipelined operation.
func operationOf(request proto.Message) *pb.Operation {
	// Request ids and tokens make the calls safe in any order. In order, a busy domain would get one call per commit.
	operation := &pb.Operation{Unordered: true}
	switch request := request.(type) {
	case *pb.AcquireRequest:
		operation.Operation = &pb.Operation_Acquire{Acquire: request}
	case *pb.RenewRequest:
		operation.Operation = &pb.Operation_Renew{Renew: request}
	case *pb.ReleaseRequest:
		operation.Operation = &pb.Operation_Release{Release: request}
	case *pb.WithdrawRequest:
		operation.Operation = &pb.Operation_Withdraw{Withdraw: request}
	}
	return operation
}

// responseOf returns what the unary call would have returned. Both results are nil for an unknown kind of result.
func responseOf(of *pb.OperationResult, header *pb.ResponseHeader) (body any, err error) {
	switch result := of.Result.(type) {
	case *pb.OperationResult_Error:
		err = &Error{
			Code:           result.Error.Reason,
			Message:        result.Error.Message,
			Retryable:      result.Error.RetryDelayMs > 0 && !result.Error.Permanent,
			OutcomeUnknown: result.Error.OutcomeUnknown,
			retryDelay:     fromMillis(result.Error.RetryDelayMs),
			revision:       result.Error.Revision,
		}
	case *pb.OperationResult_Acquire:
		body, result.Acquire.Header = result.Acquire, header
	case *pb.OperationResult_Renew:
		body, result.Renew.Header = result.Renew, header
	case *pb.OperationResult_Release:
		body, result.Release.Header = result.Release, header
	case *pb.OperationResult_Withdraw:
		body, result.Withdraw.Header = result.Withdraw, header
	}
	return body, err
}
