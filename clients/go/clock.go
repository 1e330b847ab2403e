package fencepost

import (
	"sync"
	"time"
)

// A clock returns the time since an arbitrary start. It never goes back, and it keeps running while the machine is
// suspended. Go's monotonic clock does not, so that one serves only for timeouts and pauses.
type clock func() time.Duration

// wallNoise is the largest difference between two clocks that resolution and rate correction explain.
const wallNoise = 5 * time.Millisecond

// portableClock is the clock for systems without CLOCK_BOOTTIME.
func portableClock() clock {
	start := time.Now()
	return withForwardSteps(func() (monotonic, wall time.Duration) {
		now := time.Now()
		return now.Sub(start), now.Round(0).Sub(start.Round(0))
	})
}

// withForwardSteps adds every forward step of the wall clock to the monotonic clock, because such a step may be a
// suspend. It ignores backward steps, so that they cannot hide a later suspend.
func withForwardSteps(read func() (monotonic, wall time.Duration)) clock {
	var mu sync.Mutex
	var lastOffset, steps time.Duration
	return func() time.Duration {
		mu.Lock()
		defer mu.Unlock()
		monotonic, wall := read()
		offset := wall - monotonic
		if step := offset - lastOffset; step > wallNoise {
			steps += step
		}
		lastOffset = offset
		return monotonic + steps
	}
}

// moment is one reading of the clocks.
type moment struct {
	// time is the reading of the client's [clock].
	time time.Duration
	// wallOffset is how far the wall clock has moved away from the monotonic clock.
	wallOffset time.Duration
}

var processStart = time.Now()

func (t *transport) moment() moment {
	now := time.Now()
	return moment{time: t.now(), wallOffset: now.Round(0).Sub(processStart.Round(0)) - now.Sub(processStart)}
}

// inBubble reports whether the goroutine runs under testing/synctest, whose times have no monotonic reading.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}
