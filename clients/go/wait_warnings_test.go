package fencepost

import (
	"slices"
	"testing"
	"time"
)

func TestWaitsWarnOnceAMinute(t *testing.T) {
	var warnings waitWarnings
	var warned []int
	for second := 5; second < 130; second++ {
		if warnings.isDue(time.Duration(second) * time.Second) {
			warned = append(warned, second)
		}
	}
	if !slices.Equal(warned, []int{5, 65, 125}) {
		t.Fatalf("warned in the seconds %v", warned)
	}
}
