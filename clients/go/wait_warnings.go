package fencepost

import (
	"log/slog"
	"sync/atomic"
	"time"
)

// waitWarnings limits the warnings of one client to one a minute, because an outage hits all of its waits at once.
type waitWarnings struct{ quietUntil atomic.Int64 }

func (w *waitWarnings) isDue(now time.Duration) bool {
	until := w.quietUntil.Load()
	return int64(now) >= until && w.quietUntil.CompareAndSwap(until, int64(now+time.Minute))
}

// retrying reports an error after which the wait for domain continues.
func (c *Client) retrying(domain string, options Options, err error) {
	if options.OnRetry != nil {
		options.OnRetry(err)
	} else if c.waitWarnings.isDue(c.transport.now()) {
		slog.Warn("fencepost: still waiting", "domain", domain, "error", err)
	}
}
