package fencepost

import (
	"testing"
	"time"
)

func TestThePortableClockCountsASuspendAfterABackwardStep(t *testing.T) {
	var monotonic, wall time.Duration
	now := withForwardSteps(func() (time.Duration, time.Duration) { return monotonic, wall })
	monotonic, wall = time.Second, time.Second+time.Millisecond
	equal(t, now(), time.Second)
	wall -= time.Hour
	equal(t, now(), time.Second)
	wall += time.Minute
	equal(t, now(), time.Second+time.Minute)
}

func TestTheClocksAdvance(t *testing.T) {
	for _, now := range []clock{systemClock(), portableClock()} {
		before := now()
		time.Sleep(20 * time.Millisecond)
		if elapsed := now() - before; elapsed < 19*time.Millisecond {
			t.Fatalf("a sleep of 20 ms took %v", elapsed)
		}
	}
}
