package fencepost

import (
	"fmt"
	"math"
	"time"
	"unicode/utf8"

	"fencepost.invalid/fencepost/internal/times"
)

// Forever is the value of [Options.Wait] for a wait that only the context ends.
const Forever time.Duration = math.MaxInt64

// Options configures one acquire. The zero value requests an exclusive lease with the default TTL, without waiting.
type Options struct {
	// TTL is how long the lease lasts after its last renewal, from the cluster's minimum (3 s by default) to 24 h. The
	// default is the cluster's setting defaultTtlMs, usually 15 s.
	TTL time.Duration
	// Wait is how long to wait in the domain's queue: 0, at least 1 ms, or [Forever]. An acquire takes at most Wait plus
	// [Config.CallTimeout].
	Wait time.Duration
	// CoolDown is how long the domain stays unavailable if this lease expires, up to 10 min.
	CoolDown time.Duration
	// MinHold is how long after the grant the domain stays unavailable even if the lease has ended, up to 24 h.
	MinHold time.Duration
	// Slots makes the domain a semaphore with this many holders, up to 1000. The lease is then on one slot, such as
	// "gpu#2". Both 0 and 1 request an exclusive lease.
	Slots int
	// Shared requests a lease that up to 1000 readers hold together, and that excludes only exclusive leases. Readers
	// that overlap get the same token, so never write under it. It rules out Slots, CoolDown and MinHold.
	Shared bool
	// Metadata holds labels for operators. Keys and values may total 4096 bytes.
	Metadata map[string]string
	// OnRetry is called with each error after which a wait or an election continues, such as an unreachable cluster.
	// It runs in the caller's goroutine. Without it, the client logs a warning with package slog, at most once a minute.
	OnRetry func(error)
	// CrashGrace ends the lease this long after the process has died, whatever its TTL: 0 for never, or 1 s to 10 min.
	// A live holder can then lose the lease before its safe deadline, so use a guard, and a grace above the restart time
	// of a sidecar. The successor needs this option and the same endpoints. See docs/guides/takeover.md.
	CrashGrace time.Duration
	// ProgressTimeout gives the lease up if this time passes after the grant or the last [Lease.Progress]: 0 for never,
	// or 1 ms to 30 days. The lease is then lost with the reason "no_progress", and released unless it has a CoolDown.
	// The hung work may wake up later, so use a guard.
	ProgressTimeout time.Duration
}

const (
	day              = 24 * time.Hour
	maxSlots         = 1000
	maxMetadataBytes = 4096
)

func (o Options) validate(domain string) error { return invalid("Acquire", o.problems(domain)...) }

func (o Options) problems(domain string) []string {
	maxBytes := maxDomainBytes
	if o.Slots > 1 || o.Shared {
		maxBytes = maxSemaphoreBytes
	}
	problems := domainProblems(domain, maxBytes)
	// The lower bounds catch a number without a unit, which counts nanoseconds.
	problems = append(problems, ttlProblems(o.TTL)...)
	problems = append(problems, rangeProblems("CoolDown", o.CoolDown, time.Millisecond, times.MaxCoolDown)...)
	problems = append(problems, rangeProblems("MinHold", o.MinHold, time.Millisecond, times.MaxMinHold)...)
	problems = append(problems, takeoverProblems(o.CrashGrace, o.ProgressTimeout)...)
	if o.Wait != 0 && o.Wait < time.Millisecond {
		problems = append(problems, durationProblem("Wait", o.Wait, "0, at least 1ms, or Forever"))
	}
	if o.Slots < 0 || o.Slots > maxSlots {
		problems = append(problems, fmt.Sprintf("Slots is %d, but must be from 0 to %d", o.Slots, maxSlots))
	}
	if o.Shared && (o.Slots > 1 || o.CoolDown != 0 || o.MinHold != 0) {
		problems = append(problems, "a Shared lease must have no Slots, CoolDown or MinHold")
	}
	size := 0
	for key, value := range o.Metadata {
		size += len(key) + len(value)
		if !utf8.ValidString(key) || !utf8.ValidString(value) {
			problems = append(problems, fmt.Sprintf("the entry %.50q of Metadata must be valid UTF-8", key))
		}
	}
	if size > maxMetadataBytes {
		problems = append(problems, fmt.Sprintf("Metadata has %d bytes, but at most %d are allowed", size, maxMetadataBytes))
	}
	return problems
}

func takeoverProblems(crashGrace, progressTimeout time.Duration) []string {
	problems := rangeProblems("CrashGrace", crashGrace, times.MinCrashGrace, times.MaxCrashGrace)
	return append(problems, rangeProblems("ProgressTimeout", progressTimeout, time.Millisecond, 30*day)...)
}

// textProblems rejects a string that no message can carry.
func textProblems(name, text string) []string {
	if utf8.ValidString(text) {
		return nil
	}
	return []string{fmt.Sprintf("%s is %.50q, but must be valid UTF-8", name, text)}
}

func ttlProblems(ttl time.Duration) []string {
	if ttl != 0 && (ttl < time.Millisecond || ttl > times.MaxTTL) {
		return []string{durationProblem("TTL", ttl, "from the cluster's minimum (3 s by default) to 24h")}
	}
	return nil
}
