package main

import "slices"

// corruption changes a call so that it contradicts one that returned before it began.
type corruption struct {
	name string
	// change reports whether the two calls suit the corruption. Otherwise the changed call is discarded.
	change func(earlier call, later *call) bool
}

var corruptions = []corruption{
	{"a writer repeats a token", func(a call, b *call) bool {
		b.shown.token = a.shown.token
		return twoGrants(a, *b) && !b.shared
	}},
	{"a writer joins readers", func(a call, b *call) bool {
		b.shared, b.shown.shared = false, false
		return twoGrants(a, *b) && a.shown.token == b.shown.token
	}},
	{"a read shows an older token", func(a call, b *call) bool {
		b.shown.token = a.shown.token - 1
		return a.result == "granted" && b.kind == "get" && b.shown.request != ""
	}},
	{"a released request is granted again", func(a call, b *call) bool {
		b.request, b.shown.request = a.request, a.request
		return a.kind == "release" && a.result == "true" && b.result == "granted"
	}},
}

func twoGrants(a, b call) bool {
	return a.result == "granted" && b.result == "granted" && a.request != b.request
}

// apply returns a corrupted copy of the shortest history that suits, or nil. A rejection needs an exhaustive search.
func (c corruption) apply(histories map[string][]call) (shortest []call) {
	for _, calls := range histories {
		if copied := c.applyTo(calls); copied != nil && (shortest == nil || len(copied) < len(shortest)) {
			shortest = copied
		}
	}
	return shortest
}

func (c corruption) applyTo(calls []call) []call {
	for i := range calls {
		for _, earlier := range calls[:i] {
			if later := calls[i]; earlier.to < later.from && c.change(earlier, &later) {
				return slices.Replace(slices.Clone(calls), i, i+1, later)
			}
		}
	}
	return nil
}
