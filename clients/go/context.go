package fencepost

import "context"

// leaseContext is a context that checks its lease whenever it is asked. After a process pause, the holder's goroutine
// may run before the timer that reports the loss.
type leaseContext struct {
	context.Context
	cancel context.CancelCauseFunc
	parent context.Context
	lease  *Lease
}

func newLeaseContext(parent context.Context, lease *Lease) *leaseContext {
	inner, cancel := context.WithCancelCause(parent)
	return &leaseContext{Context: inner, cancel: cancel, parent: parent, lease: lease}
}

// bind returns a context that ends with parent or with the lease.
func (l *Lease) bind(parent context.Context) (context.Context, context.CancelFunc) {
	bound := newLeaseContext(parent, l)
	stop := context.AfterFunc(l.ctx, bound.refresh)
	return bound, func() {
		stop()
		bound.refresh()
		bound.cancel(nil)
	}
}

func (c *leaseContext) refresh() {
	// The parent may be the context of an outer lease, which this call makes check its own deadline.
	_ = c.parent.Err()
	if cause := c.lease.Err(); cause != nil {
		c.cancel(cause)
	}
}

func (c *leaseContext) Done() <-chan struct{} {
	c.refresh()
	return c.Context.Done()
}

func (c *leaseContext) Err() error {
	c.refresh()
	return c.Context.Err()
}

// Value checks the lease too, because [context.Cause] finds the cause through it.
func (c *leaseContext) Value(key any) any {
	c.refresh()
	return c.Context.Value(key)
}

// String keeps package fmt from reading the fields, which other goroutines change.
func (c *leaseContext) String() string { return "fencepost.Lease(" + c.lease.ref.Domain + ").Context" }
