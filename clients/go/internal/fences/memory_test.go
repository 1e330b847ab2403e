package fences

import (
	"testing"

	"fencepost.invalid/fencepost"
)

func TestMemoryKeepsTheHighestTokenOfRecentFences(t *testing.T) {
	var memory Memory
	for store := range capacity {
		memory.Remember(store, fencepost.LeaseInfo{Token: 5})
	}
	older := fencepost.LeaseInfo{Token: 4}
	memory.Remember(0, older)
	memory.Remember(capacity, older)
	for store, want := range map[int]int64{0: 5, 1: 0, 2: 5, capacity: 4} {
		if got := memory.Reached(store, older); got != want {
			t.Errorf("store %d: got %d, want %d", store, got, want)
		}
	}
	for _, lease := range []fencepost.LeaseInfo{{Token: 6}, {Token: 5, Issuer: "etcd:prod"}, {Token: 5, Domain: "other"}} {
		if got := memory.Reached(0, lease); got != 0 {
			t.Errorf("%#v: got %d, want 0", lease, got)
		}
	}
}
