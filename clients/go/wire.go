package fencepost

import (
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
	}
}

func lossOf(lease pb.LeaseRef, end *pb.Ended) *LostError {
	return &LostError{Domain: lease.Domain, Token: lease.Token, Reason: reasonOf(end.Reason), By: end.By, Note: end.Note}
}

// operationOf returns a request as a pipelined operation, and the name by which a node orders it.
func operationOf(request any) (operation pb.Operation, name string) {
	switch request := request.(type) {
	case *pb.AcquireRequest:
		operation.Acquire, name = request, request.Domain
	case *pb.RenewRequest:
		operation.Renew, name = request, request.Leases[0].Domain
	case *pb.ReleaseRequest:
		operation.Release, name = request, request.Lease.Domain
	case *pb.WithdrawRequest:
		operation.Withdraw, name = request, request.Domain
	}
	name, _, _ = strings.Cut(name, "#")
	return operation, name
}

// responseOf returns what the unary call would have returned. Both results are nil for an unknown kind of result.
func responseOf(result *pb.OperationResult, header pb.ResponseHeader) (body any, err error) {
	switch {
	case result.Error != nil:
		err = &Error{
			Code:           result.Error.Reason,
			Message:        result.Error.Message,
			Retryable:      result.Error.RetryDelayMs > 0,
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
