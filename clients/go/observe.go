package fencepost

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// Observation holds the changes since the previous one.
type Observation struct {
	// Revision says that all changes up to it have been reported. To resume later, observe from Revision + 1.
	Revision int64
	// Changes is in order, oldest first. An idle sequence has an empty observation at its start and at least every 10 s.
	Changes []Change
}

// ChangeKind is the kind of a [Change].
type ChangeKind string

// The kinds of a [Change].
const (
	// Granted means that a lease was granted.
	Granted ChangeKind = "granted"
	// Ended means that a lease has ended. The same revision may have granted the domain to the next waiter.
	Ended ChangeKind = "ended"
	// QueueChanged means that the number of waiters has changed.
	QueueChanged ChangeKind = "queueChanged"
)

// Change is one change of a domain.
type Change struct {
	// Kind says which of the fields after Domain are set.
	Kind ChangeKind
	// Revision is the revision that made the change.
	Revision int64
	// Domain is the domain, semaphore or slot.
	Domain string
	// Token belongs to the lease that was granted or has ended.
	Token int64
	// Lease is the lease that was granted.
	Lease *LeaseInfo
	// Reason says why the lease has ended, such as "released", "expired" or "force_released".
	Reason string
	// By and Note are the principal that force-released the lease, and that operator's note. After a
	// crash grace, the reason is "expired" and By is "lifeline".
	By, Note string
	// QueueLength is the new number of waiters.
	QueueLength int
}

// Observe yields each change under a prefix once and in order, starting at the revision from. 0 means from now on. After
// a broken connection, it resumes at any node.
//
// The sequence ends when ctx ends. It ends with an error if the client is closed, if no node serves it for
// [Config.CallTimeout], or if a retry cannot help. A gap that no node can fill has the code [CodeCompacted].
func (c *Client) Observe(ctx context.Context, prefix string, from int64) iter.Seq2[Observation, error] {
	return func(yield func(Observation, error) bool) {
		problems := textProblems("the prefix", prefix)
		if from < 0 {
			problems = append(problems, fmt.Sprintf("from is %d, but must be a revision, or 0 for now", from))
		}
		if err := invalid("Observe", problems...); err != nil {
			yield(Observation{}, err)
			return
		}
		observing, cancel := c.untilClosed(ctx)
		defer cancel()
		w := watcher{transport: c.transport, prefix: prefix, next: from, yield: yield}
		if err := w.run(observing); err != nil && ctx.Err() == nil {
			yield(Observation{}, err)
		}
	}
}

// watcher joins successive watches into one sequence.
type watcher struct {
	transport *transport
	prefix    string
	yield     func(Observation, error) bool
	// next is the first revision that is not complete. It belongs to incarnation, which the first message sets.
	next        int64
	incarnation string
}

// run tries the endpoints in turn. It returns nil if the consumer has stopped.
func (w *watcher) run(ctx context.Context) error {
	t, all := w.transport, w.transport.endpoints.all
	failures, since := failedAttempts{latest: map[*endpoint]*Error{}}, time.Now()
	var gap *Error
	for turn := slices.Index(all, t.endpoints.choose(reads)); ctx.Err() == nil; turn++ {
		to := all[turn%len(all)]
		worked, failure := w.attempt(ctx, to)
		if failure == nil {
			return nil
		}
		if worked {
			failures, since, gap = failedAttempts{latest: map[*endpoint]*Error{}}, time.Now(), nil
		}
		failures.add(to, failure)
		switch {
		case ctx.Err() != nil:
			return contextError(ctx)
		case failure.Code == CodeCompacted:
			gap = failure
		case !failure.Retryable && !isWrongEndpoint(failure):
			return failure
		}
		// A restarted node may have lost changes that another node still retains.
		if gap != nil && len(failures.latest) == len(all) {
			return gap
		}
		if failures.wrongEndpoints() == len(all) || time.Since(since) >= t.callTimeout {
			return t.withNextStep(failures.summary())
		}
		// All watches of a node end together. Most of the call timeout is left for the attempts.
		if worked {
			sleep(ctx, jitter(min(t.endpoints.spread(), times.MaxWatchSpread, t.callTimeout/4)))
		}
		if failure.cause != errMoved {
			pause(ctx, times.WatchPause)
		}
	}
	return contextError(ctx)
}

// attempt watches at one endpoint. The failure is nil if the consumer has stopped.
func (w *watcher) attempt(ctx context.Context, to *endpoint) (worked bool, failure *Error) {
	// pending has the start of a revision that spans several messages. The next attempt requests it again.
	var pending []Change
	request := &pb.WatchRequest{Prefix: w.prefix, StartRevision: w.next}
	broken := w.transport.watch(ctx, to, request, func(message *pb.WatchResponse) bool {
		changes := append(pending, changesOf(message)...)
		if failure = w.validate(message, changes); failure != nil {
			return false
		}
		// Any other message comes from a newer node.
		if message.GetEvents() == nil && message.GetProgress() == nil {
			return true
		}
		revision, complete := message.Header.Revision, len(changes)
		for complete > 0 && changes[complete-1].Revision > revision {
			complete--
		}
		worked, pending = true, changes[complete:]
		w.next, w.incarnation = revision+1, message.Header.Incarnation
		return w.yield(Observation{Revision: revision, Changes: slices.Clip(changes[:complete])}, nil)
	})
	return worked, cmp.Or(failure, broken)
}

func (w *watcher) validate(message *pb.WatchResponse, changes []Change) *Error {
	const gap = "the changes from revision %d are not retained, because %s: call List, and observe from its Revision + 1"
	if w.incarnation != "" && message.Header.Incarnation != w.incarnation {
		return &Error{Code: CodeCompacted, Message: fmt.Sprintf(gap, w.next, "the cluster was bootstrapped again")}
	}
	if message.GetCompacted() != nil {
		return &Error{Code: CodeCompacted, Message: fmt.Sprintf(gap, w.next, "they are too old")}
	}
	inOrder, before := message.Header.Revision >= w.next-1, w.next
	for _, change := range changes {
		inOrder, before = inOrder && change.Revision >= before, change.Revision
	}
	if !inOrder {
		return unexpected("node %s reported changes out of order", message.Header.NodeId)
	}
	return nil
}

// changesOf skips the kinds that only a newer node knows.
func changesOf(message *pb.WatchResponse) (changes []Change) {
	for _, event := range message.GetEvents().GetEvents() {
		var change Change
		switch grant, end, queue := event.GetGranted(), event.GetEnded(), event.GetQueueChanged(); {
		case grant != nil:
			change = Change{Kind: Granted, Domain: grant.Domain, Token: grant.Token, Lease: infoOf(grant, message.Header)}
		case end != nil:
			change = Change{Kind: Ended, Domain: end.Lease.GetDomain(), Token: end.Lease.GetToken()}
			change.Reason, change.By, change.Note = reasonOf(end.Reason), end.By, end.Note
		case queue != nil:
			change = Change{Kind: QueueChanged, Domain: queue.Domain, QueueLength: int(queue.QueueLength)}
		default:
			continue
		}
		change.Revision = event.Revision
		changes = append(changes, change)
	}
	return changes
}

// watch passes the messages of one Watch stream to handle, until handle returns false or the stream ends.
func (t *transport) watch(ctx context.Context, to *endpoint, request *pb.WatchRequest, handle func(*pb.WatchResponse) bool) *Error {
	if failure := t.bearerCallback.await(ctx, times.FirstAttempt); failure != nil {
		return failure
	}
	ctx, untrack := t.liveness.track(ctx, to, request)
	defer untrack()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	limit := func(d time.Duration) *time.Timer { return time.AfterFunc(d, func() { cancel(silence(d)) }) }
	timer := limit(times.WatchFirstMessage)
	defer func() { timer.Stop() }()

	over, leave := t.retainForWatch(to)
	defer leave()
	x := t.exchangeOver(ctx, to, reads, over)
	defer x.finish()
	stream, err := x.send("Watch", serverStream, request, time.Time{})
	for err == nil {
		message := &pb.WatchResponse{}
		if err = receiveFrom(stream, message); err != nil {
			break
		}
		// The time that the consumer takes is not a silence of the node.
		timer.Stop()
		if failure := x.checkHeader(message.Header); failure != nil || !handle(message) {
			return failure
		}
		// The connection has worked until now.
		x.sentAt = t.endpoints.now()
		timer = limit(times.WatchSilence)
	}
	// Even a regular end is an error, because a watch has none.
	return x.failed(err)
}
