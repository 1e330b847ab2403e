package main

import (
	"math"
	"time"

	"github.com/anishathalye/porcupine"
)

const never = time.Duration(math.MaxInt64)

// operations converts the calls on one domain, in the order of their starts, into a history for Porcupine.
//
// An expiry or a call without a response may take effect late or never, so its operation never returns. Porcupine must
// place every operation, so a last one finishes the history, and the model accepts anything after it.
func operations(calls []call) []porcupine.Operation {
	var history []porcupine.Operation
	add := func(c call) {
		history = append(history, porcupine.Operation{Input: c, Call: int64(c.from), Return: int64(c.to)})
	}
	relevant, deadlines := relevantRequests(calls), safeDeadlines(calls)
	added := map[[2]string]bool{}
	// Each kind of change happens once to a request, so the earliest attempt stands for all.
	addOptional := func(c call) {
		if key := [2]string{c.kind, c.request}; relevant[c.request] && !added[key] {
			added[key] = true
			c.result, c.to = unknown, never
			add(c)
		}
	}
	for _, c := range calls {
		if c.result != unknown {
			add(c)
		}
		switch c.kind + " " + c.result {
		// A slow acquire may report the end of the lease that it was granted.
		case "acquire unknown", "acquire ended", "release unknown", "withdraw unknown":
			addOptional(c)
		}
		if c.kind == "acquire" {
			addOptional(call{kind: "expire", request: c.request, from: max(c.from, deadlines[c.request])})
		}
	}
	add(call{kind: "finish", result: "ok", from: never - 1, to: never})
	return history
}

// relevantRequests returns the requests whose unknown outcomes could explain a response. A writer that no response shows
// explains nothing, but an unseen reader may keep a token alive. Leaving a request out can only make the check stricter.
func relevantRequests(calls []call) map[string]bool {
	relevant := map[string]bool{}
	for _, c := range calls {
		relevant[c.shown.request] = true
		if c.shared || c.result == "ended" {
			relevant[c.request] = true
		}
	}
	return relevant
}

// safeDeadlines returns the time before which the lease of each request must not expire (rule 1 in lease.proto).
func safeDeadlines(calls []call) map[string]time.Duration {
	ttls, deadlines := map[string]time.Duration{}, map[string]time.Duration{}
	for _, c := range calls {
		if c.kind == "acquire" {
			ttls[c.request] = c.ttl
		}
		if c.result == "granted" || c.kind == "renew" && c.result == "live" {
			ttl := ttls[c.request]
			deadlines[c.request] = c.from + ttl*99/100 - max(50*time.Millisecond, ttl/50)
		}
	}
	return deadlines
}
