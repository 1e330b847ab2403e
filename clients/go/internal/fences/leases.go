package fences

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"fencepost.invalid/fencepost"
)

// Lease is the argument of a guard.
type Lease interface{ Info() fencepost.LeaseInfo }

type several []Lease

// Info returns an invalid lease, so that code for one lease fails instead of fencing only a part.
func (several) Info() fencepost.LeaseInfo { return fencepost.LeaseInfo{} }

// All combines leases into one argument.
func All[L Lease](leases []L) Lease {
	var all several
	for _, lease := range leases {
		all = append(all, partsOf(lease)...)
	}
	return all
}

func partsOf(lease Lease) []Lease {
	if all, ok := lease.(several); ok {
		return all
	}
	return []Lease{lease}
}

// Leases are the leases of one call. All clients lock them in the order of their domains, which avoids deadlocks.
type Leases []fencepost.LeaseInfo

// Sorted returns the leases of a guard's argument.
func Sorted(lease Lease) (Leases, error) {
	var leases Leases
	for _, part := range partsOf(lease) {
		leases = append(leases, part.Info())
	}
	if leases == nil {
		return nil, errors.New("All got no lease: pass at least one")
	}
	slices.SortFunc(leases, func(a, b fencepost.LeaseInfo) int { return cmp.Compare(a.Domain, b.Domain) })
	for at, next := range leases[1:] {
		if next.Domain == leases[at].Domain {
			return nil, fmt.Errorf("All got two leases of %s: pass one for each domain", next.Domain)
		}
	}
	return leases, nil
}

// AllShared reports whether the work may only read.
func (l Leases) AllShared() bool {
	return !slices.ContainsFunc(l, func(lease fencepost.LeaseInfo) bool { return !lease.Shared })
}

// ReportRejection tells the listener of the client that holds the domain. A lease that another process has sent has no
// client.
func ReportRejection(ctx context.Context, lease Lease, domain, reason string) {
	for _, part := range partsOf(lease) {
		if own, ok := part.(interface{ ReportRejection(context.Context, string) }); ok && part.Info().Domain == domain {
			own.ReportRejection(ctx, reason)
		}
	}
}
