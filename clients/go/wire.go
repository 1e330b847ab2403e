package fencepost

import (
	"cmp"
	"strings"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/protobuf"
)

// This file converts between the generated messages and the client's types.

type response interface{ GetHeader() pb.ResponseHeader }

// reasonOf turns END_REASON_FORCE_RELEASED into force_released.
func reasonOf(value protobuf.Enum) string {
	if _, name, found := strings.Cut(string(value), "_REASON_"); found {
		return strings.ToLower(name)
	}
	return "unspecified"
}

// toMillis rounds up, so that a short time does not become 0, which has its own meaning.
func toMillis(d time.Duration) uint32 { return uint32((d + time.Millisecond - 1) / time.Millisecond) }

func fromMillis(ms uint32) time.Duration { return time.Duration(ms) * time.Millisecond }

func refOf(lease pb.Lease) pb.LeaseRef { return pb.LeaseRef{Domain: lease.Domain, Token: lease.Token} }

// ownRefOf returns what the holder of a grant renews and releases. For a reader, that is only its share.
func ownRefOf(grant *pb.Lease) pb.LeaseRef { return cmp.Or(grant.Share, refOf(*grant)) }

// infoOf returns nil for an unset lease.
func infoOf(lease pb.Lease, from pb.ResponseHeader) *LeaseInfo {
	if lease.Token == 0 {
		return nil
	}
	return &LeaseInfo{
		Domain:      lease.Domain,
		Token:       lease.Token,
		Issuer:      "fencepost:" + from.Cluster,
		Incarnation: from.Incarnation,
		Holder:      lease.Holder,
		Metadata:    lease.Metadata,
		TTL:         fromMillis(lease.TTLMs),
		GrantedAt:   time.UnixMilli(lease.GrantedAtUnixMs),
		Shared:      lease.Shared,
	}
}

func lossOf(lease pb.LeaseRef, end *pb.Ended) *LostError {
	return &LostError{Domain: lease.Domain, Token: lease.Token, Reason: reasonOf(end.Reason), By: end.By, Note: end.Note}
}

// operationOf returns a request as a pipelined operation.
func operationOf(request any) pb.Operation {
	// Request ids and tokens make the calls safe in any order. In order, a busy domain would get one call per commit.
	operation := pb.Operation{Unordered: true}
	switch request := request.(type) {
	case *pb.AcquireRequest:
		operation.Acquire = request
	case *pb.RenewRequest:
		operation.Renew = request
	case *pb.ReleaseRequest:
		operation.Release = request
	case *pb.WithdrawRequest:
		operation.Withdraw = request
	}
	return operation
}

// responseOf returns what the unary call would have returned. Both results are nil for an unknown kind of result.
func responseOf(result *pb.OperationResult, header pb.ResponseHeader) (body any, err error) {
	switch {
	case result.Error != nil:
		err = &Error{
			Code:           result.Error.Reason,
			Message:        result.Error.Message,
			Retryable:      result.Error.RetryDelayMs > 0 && !result.Error.Permanent,
			OutcomeUnknown: result.Error.OutcomeUnknown,
			retryDelay:     fromMillis(result.Error.RetryDelayMs),
			revision:       result.Error.Revision,
		}
	case result.Acquire != nil:
		body, result.Acquire.Header = result.Acquire, header
	case result.Renew != nil:
		body, result.Renew.Header = result.Renew, header
	case result.Release != nil:
		body, result.Release.Header = result.Release, header
	case result.Withdraw != nil:
		body, result.Withdraw.Header = result.Withdraw, header
	}
	return body, err
}
