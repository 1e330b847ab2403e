package fencepost

import (
	"context"
	"os"
	"runtime"
	"sync"

	"google.golang.org/protobuf/proto"

	"fencepost.invalid/fencepost/internal/times"
)

// Client acquires and renews leases. It is safe for concurrent use, and a program needs only one for each cluster.
// The garbage collector closes a client that is unreachable and holds no lease.
type Client struct {
	transport *transport
	renewer   *renewer
	lifeline  *lifeline
	// scheduling ends when Close starts.
	scheduling     context.Context
	stopScheduling context.CancelFunc
	// open ends when Close has waited for the scheduled jobs, and connected when Close stops waiting.
	open, connected context.Context
	refuseCalls     context.CancelCauseFunc
	disconnect      context.CancelCauseFunc
	closeOnce       sync.Once
	waitWarnings    waitWarnings

	// mu orders the start of calls and Close, so that pending never rises from 0 while Close waits for it.
	mu sync.Mutex
	// pending counts the calls, the withdrawals, and the leases that have not settled.
	pending sync.WaitGroup
	// schedules counts the calls of Schedule. It follows the same rule.
	schedules sync.WaitGroup
}

// NewClient returns a client. It opens no connection until the first call. For an invalid configuration it returns an
// [Error] that lists every problem.
func NewClient(config Config) (*Client, error) {
	resolved, err := config.resolve(os.LookupEnv)
	if err != nil {
		return nil, err
	}
	return newClient(resolved, systemClock()), nil
}

func newClient(s settings, now clock) *Client {
	s.inBubble = inBubble()
	t := newTransport(s, now)
	c := &Client{transport: t, renewer: newRenewer(t)}
	c.scheduling, c.stopScheduling = context.WithCancel(context.Background())
	c.open, c.refuseCalls = context.WithCancelCause(context.Background())
	c.connected, c.disconnect = context.WithCancelCause(context.Background())
	t.onIdleStreamEnd = c.renewer.hasten
	t.liveness.connected = c.connected
	c.lifeline = &lifeline{transport: t, renewer: c.renewer, connected: c.connected, linger: times.LifelineLinger}
	if s.bearerCallback != nil {
		s.bearerCallback.connected = c.connected
	}
	go c.renewer.run(c.open)
	// A finalizer runs outside the bubble, where the bubble's channels must not be used.
	if !s.inBubble {
		// Each call and each held lease keeps the client reachable.
		runtime.SetFinalizer(c, func(c *Client) { go c.Close() })
	}
	return c
}

// Close first stops all schedules, and waits up to a minute for their running jobs.
//
// Close then ends all calls with [ErrClosed], releases all leases, and waits up to 2 s for the releases and withdrawals.
// Before that, it cancels the work of WithLease, WithLeases, Elect and Group, and gives it 2 s to return. Work that
// still runs causes a warning. The error is always nil, because a lease whose release fails expires by itself.
func (c *Client) Close() error {
	c.closeOnce.Do(func() {
		c.endSchedules()
		c.mu.Lock()
		c.refuseCalls(ErrClosed)
		c.mu.Unlock()
		leases := c.renewer.stop()
		for _, lease := range leases {
			lease.end(ErrClosed)
		}
		awaitWork(leases)
		go func() {
			c.pending.Wait()
			c.disconnect(ErrClosed)
		}()
		sleep(c.connected, times.CloseCleanup)
		c.disconnect(ErrClosed)
		c.transport.liveness.awaitStop()
		c.lifeline.stopLingering()
		c.transport.endpoints.close()
	})
	return nil
}

// untilClosed returns a context that also ends when the client is closed.
func (c *Client) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.open, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
		runtime.KeepAlive(c)
	}
}

// begin registers a call, which Close ends and waits for. The caller must call finish unless there is an error.
func (c *Client) begin(parent context.Context) (ctx context.Context, finish func(), err error) {
	if inBubble() && !c.transport.inBubble {
		return nil, nil, &Error{Code: CodeInvalidOptions, Message: "a call in a synctest bubble needs a client that was created in it"}
	}
	ctx, cancel := c.untilClosed(parent)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open.Err() != nil {
		cancel()
		return nil, nil, ErrClosed
	}
	c.pending.Add(1)
	return ctx, func() {
		cancel()
		c.pending.Done()
	}, nil
}

// cleanUp makes a Release or Withdraw call. It outlives the caller's context, because the next holder is blocked
// until it succeeds.
func cleanUp[R response](c *Client, method string, request proto.Message, limits callLimits) (reply[R], error) {
	return call[R](c.connected, c.transport, rpc{method: method, request: request, lane: changes}, limits)
}
