package sqlfence

import (
	"testing"
	"time"
)

func TestOnlyAnErrorNearTheLimitIsATimeout(t *testing.T) {
	const ms = time.Millisecond
	for _, each := range []struct {
		elapsed, workLimit time.Duration
		want               bool
	}{
		{0, 33 * ms, false},
		{37 * ms, 50 * ms, false},
		{38 * ms, 50 * ms, true},
		{949 * ms, time.Second, false},
		{950 * ms, time.Second, true},
	} {
		if got := nearLimit(each.elapsed, each.workLimit); got != each.want {
			t.Errorf("nearLimit(%v, %v) = %v", each.elapsed, each.workLimit, got)
		}
	}
}
