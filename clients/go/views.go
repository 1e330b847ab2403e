package fencepost

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// DomainInfo is the state of one domain.
type DomainInfo struct {
	// Lease is the current lease, or nil if there is none.
	Lease *LeaseInfo
	// Left is the time until that lease expires without a renewal.
	Left time.Duration
	// CoolDownLeft is the rest of the domain's cool-down, or 0.
	CoolDownLeft time.Duration
	// QueueLength is the number of waiters.
	QueueLength int
	// Waiters holds the first 100 waiters, in queue order.
	Waiters []Waiter
}

// Waiter is a request in a domain's queue.
type Waiter struct {
	// Holder is the name that the client chose for itself. It is not verified.
	Holder string
	// Metadata holds the labels that the client attached. They are not verified.
	Metadata map[string]string
	// QueuedAt is the leader's wall clock time when the request joined the queue.
	QueuedAt time.Time
}

// Get returns the state of a domain, a semaphore or a slot. The read is linearizable. An unused domain has the zero
// state, which is not an error.
func (c *Client) Get(ctx context.Context, domain string) (DomainInfo, error) {
	got, err := read[*pb.GetResponse](ctx, c, "Get", &pb.GetRequest{Domain: domain})
	if err != nil {
		return DomainInfo{}, err
	}
	return domainInfoOf(got.Domain, got.Header), nil
}

func domainInfoOf(domain *pb.Domain, from *pb.ResponseHeader) DomainInfo {
	info := DomainInfo{
		Lease:        infoOf(domain.GetLease(), from),
		Left:         fromMillis(domain.GetLeftMs()),
		CoolDownLeft: fromMillis(domain.GetCoolDownLeftMs()),
		QueueLength:  int(domain.GetQueueLength()),
	}
	for _, each := range domain.GetWaiters() {
		info.Waiters = append(info.Waiters, Waiter{
			Holder:   each.Holder,
			Metadata: each.Metadata,
			QueuedAt: time.UnixMilli(each.QueuedAtUnixMs),
		})
	}
	return info
}

// Listing is the result of [Client.List].
type Listing struct {
	// Domains is in byte order of the names.
	Domains []ListedDomain
	// Revision says that Domains reflects every change up to it, and perhaps later ones. [Client.Observe] from
	// Revision + 1 therefore misses none.
	Revision int64
}

// ListedDomain is the state of a domain without its Waiters.
type ListedDomain struct {
	// Name is the domain, semaphore or slot.
	Name string
	DomainInfo
}

// List returns the domains under a prefix that are held, are in cool-down or have waiters. The empty prefix matches all.
// List reads pages of up to 1000 domains. Each read is linearizable, but the pages are not one snapshot.
func (c *Client) List(ctx context.Context, prefix string) (Listing, error) {
	var listing Listing
	request := &pb.ListRequest{Prefix: prefix, PageSize: 1000}
	for {
		page, err := read[*pb.ListResponse](ctx, c, "List", request)
		if err != nil {
			return Listing{}, err
		}
		listing.Revision = cmp.Or(listing.Revision, page.Header.Revision)
		for _, each := range page.Domains {
			listing.Domains = append(listing.Domains, ListedDomain{
				Name:       each.Name,
				DomainInfo: domainInfoOf(each, page.Header),
			})
		}
		if request.PageToken = page.NextPageToken; request.PageToken == "" {
			return listing, nil
		}
	}
}

// Verify reports whether token belongs to the domain's current lease. The read is linearizable, but it does not replace
// a guard, because the result may be out of date by the time the caller acts on it.
func (c *Client) Verify(ctx context.Context, domain string, token int64) (bool, error) {
	got, err := read[*pb.VerifyResponse](ctx, c, "Verify", &pb.VerifyRequest{Lease: &pb.LeaseRef{Domain: domain, Token: token}})
	return err == nil && got.GetCurrent() != nil, err
}

func read[R response](ctx context.Context, c *Client, method string, request proto.Message) (none R, _ error) {
	if err := invalid(method, textProblems("the name", subjectOf(request))...); err != nil {
		return none, err
	}
	ctx, finish, err := c.begin(ctx)
	if err != nil {
		return none, err
	}
	defer finish()
	r := rpc{method: method, request: request, lane: reads}
	got, err := call[R](ctx, c.transport, r, callLimits{timeout: c.transport.callTimeout, attempt: times.FirstAttempt})
	return got.body, err
}
