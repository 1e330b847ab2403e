package fencepost

import (
	"context"
	"errors"
	"iter"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// Elect waits without a time limit for the lease on domain, and then calls lead as [Client.WithLease] calls its work.
// If the lease is lost, or lead returns the error of [Lease.Check] in jeopardy, Elect campaigns again once lead has
// returned. A previous leader in another process may still be running, and only a guard stops its writes.
//
// Elect returns the result of lead if the lease was not lost. It also returns when ctx ends, when the client is closed,
// or after an error that no retry can overcome. It ignores [Options.Wait]. [Options.OnRetry] gets each loss, together
// with the error that lead then returned. [Options.Shared] is an error.
func (c *Client) Elect(
	ctx context.Context, domain string, options Options, lead func(ctx context.Context, lease *Lease) error,
) error {
	if options.Shared {
		return invalid("Elect", "a leader cannot share its lease, so use WithLease for a Shared one")
	}
	return c.elect(ctx, domain, options, func(ctx context.Context, lease *Lease) error {
		defer watchLeader(lease)()
		return lead(lease.workContext(ctx), lease)
	})
}

// elect does not warn of a slow leader, because a group has its own stop timeout.
func (c *Client) elect(ctx context.Context, domain string, options Options, lead func(context.Context, *Lease) error) error {
	for {
		lease, err := c.campaign(ctx, domain, options, nil)
		if err != nil {
			return err
		}
		interruption, err := runAndRelease(ctx, []*Lease{lease}, func(ctx context.Context) error { return lead(ctx, lease) })
		// A short pause must not end an election that a longer one would continue.
		if loss, ok := errors.AsType[*LostError](err); ok && loss.Reason == reasonJeopardy && interruption == nil {
			interruption, err = err, nil
		}
		if !errors.Is(interruption, ErrLost) {
			return interrupted(interruption, err)
		}
		// Without the callback, the lease has warned of its loss.
		if options.OnRetry != nil {
			options.OnRetry(interrupted(interruption, err))
		}
	}
}

// campaign waits for a lease until ctx ends, or until an error that no retry can overcome. The caller releases the
// lease after its work, and reports a loss to OnRetry. The schedule is nil for an election.
func (c *Client) campaign(ctx context.Context, domain string, options Options, schedule *pb.ScheduleSpec) (*Lease, error) {
	options.Wait = Forever
	for {
		lease, err := c.acquireFor(ctx, domain, options, schedule)
		if err == nil {
			lease.beginWork()
			lease.update(func() { lease.selfReporting = options.OnRetry != nil })
			return lease, nil
		}
		rejection, rejected := err.(*NotGrantedError)
		if !callError(err).Retryable && (!rejected || rejection.Reason == "slots_differ") {
			return nil, err
		}
		c.retrying(domain, options, err)
		waiting, cancel := c.untilClosed(ctx)
		pause(waiting, times.CampaignPause)
		cancel()
	}
}

// ObserveLeader yields the current lease on domain, and then each change of it. A nil lease means that the domain has no
// holder. After a broken connection the sequence continues with the current lease, so it can skip holders.
//
// The sequence ends when ctx ends. It ends with an error if the client is closed, if no node responds for
// [Config.CallTimeout], or if a retry cannot help.
func (c *Client) ObserveLeader(ctx context.Context, domain string) iter.Seq2[*LeaseInfo, error] {
	return func(yield func(*LeaseInfo, error) bool) {
		observing, cancel := c.untilClosed(ctx)
		defer cancel()
		o := observer{domain: domain, yield: yield, token: -1}
		for !o.stopped && ctx.Err() == nil {
			if err := o.follow(observing, c); err != nil {
				if ctx.Err() == nil {
					yield(nil, err)
				}
				return
			}
		}
	}
}

type observer struct {
	domain string
	yield  func(*LeaseInfo, error) bool
	// token belongs to the lease that was yielded last. It is 0 for no holder, and -1 at the start.
	token   int64
	stopped bool
}

// report yields the lease unless it was the last one yielded.
func (o *observer) report(lease *LeaseInfo) {
	var token int64
	if lease != nil {
		token = lease.Token
	}
	if token != o.token && !o.stopped {
		o.token = token
		o.stopped = !o.yield(lease, nil)
	}
}

// follow reads the domain and watches it from that revision on. It returns nil if a new start may succeed.
func (o *observer) follow(ctx context.Context, c *Client) error {
	state, err := read[*pb.GetResponse](ctx, c, "Get", &pb.GetRequest{Domain: o.domain})
	if err != nil {
		return err
	}
	current := state.GetDomain().GetLease()
	if o.report(infoOf(current, state.Header)); o.stopped {
		return nil
	}
	request := &pb.WatchRequest{Prefix: o.domain, StartRevision: state.Header.Revision + 1}
	failure := c.transport.watch(ctx, c.transport.endpoints.choose(reads), request, func(message *pb.WatchResponse) bool {
		if message.GetCompacted() != nil || message.Header.Incarnation != state.Header.Incarnation {
			return false
		}
		events := message.GetEvents().GetEvents()
		for at, event := range events {
			// The prefix also matches longer names.
			if grant := event.GetGranted(); grant.GetDomain() == o.domain {
				current = grant
			} else if ended := event.GetEnded().GetLease(); ended.GetDomain() == o.domain && ended.GetToken() == current.GetToken() {
				current = nil
			}
			// A handoff ends one lease and grants the next in one revision, so the domain is never free.
			if at == len(events)-1 || events[at+1].Revision != event.Revision {
				o.report(infoOf(current, message.Header))
			}
		}
		return !o.stopped
	})
	if failure != nil && !failure.Retryable && !isWrongEndpoint(failure) {
		return failure
	}
	if !o.stopped {
		pause(ctx, times.WatchPause)
	}
	return nil
}
