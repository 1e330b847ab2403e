package fencepost

import (
	"context"
	"strings"
)

// leaseContext is a context that checks its leases whenever it is asked. After a process pause, the holder's goroutine
// may run before the timer that reports the loss.
type leaseContext struct {
	context.Context
	cancel context.CancelCauseFunc
	parent context.Context
	leases []*Lease
}

func newLeaseContext(parent context.Context, leases ...*Lease) *leaseContext {
	inner, cancel := context.WithCancelCause(parent)
	return &leaseContext{Context: inner, cancel: cancel, parent: parent, leases: leases}
}

// bind returns a context that ends with parent or with any of the leases.
func bind(parent context.Context, leases ...*Lease) (context.Context, context.CancelFunc) {
	bound := newLeaseContext(parent, leases...)
	stops := make([]func() bool, len(leases))
	for at, lease := range leases {
		stops[at] = context.AfterFunc(lease.ctx, func() { bound.cancel(lease.Err()) })
	}
	return bound, func() {
		for _, stop := range stops {
			stop()
		}
		bound.refresh()
		bound.cancel(nil)
	}
}

func (c *leaseContext) refresh() {
	// The parent may be the context of an outer lease, which this call makes check its own deadline.
	_ = c.parent.Err()
	for _, lease := range c.leases {
		if cause := lease.Err(); cause != nil {
			c.cancel(cause)
		}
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
func (c *leaseContext) String() string {
	var domains []string
	for _, lease := range c.leases {
		domains = append(domains, lease.ref.Domain)
	}
	return "fencepost.Lease(" + strings.Join(domains, ", ") + ").Context"
}
