package main

import (
	"maps"
	"time"

	"github.com/anishathalye/porcupine"
)

// unknown is the result of a call without a response.
const unknown = "unknown"

// call is one call with its response. Kinds and results have the names of the event log.
type call struct {
	kind, result string
	request      string        // the request that the call is about
	shared       bool          // the mode of an acquire
	ttl          time.Duration // the TTL of an acquire
	token        int64         // the token that a verify names
	shown        view          // the lease in the response, if any
	from, to     time.Duration
}

// view is a lease as a response shows it.
type view struct {
	request string
	token   int64
	shared  bool
}

// phase is the state of one request id.
type phase int

const (
	unused phase = iota
	live
	released
	ended // expired or withdrawn
)

// state is the state of one domain.
type state struct {
	tenure
	highest  int64 // the highest token that a response has shown
	phases   map[string]phase
	finished bool // whether the history is over; see operations
}

// tenure describes the current holders. It is zero while the domain is free.
type tenure struct {
	holders int
	shared  bool
	token   int64 // 0 until a response shows it
}

// model is the sequential specification of one domain without a queue.
var model = porcupine.Model{
	Init: func() any { return state{phases: map[string]phase{}} },
	Step: func(before, input, _ any) (bool, any) {
		s := before.(state)
		legal := s.finished || s.step(input.(call))
		return legal, s
	},
	Equal: func(left, right any) bool {
		a, b := left.(state), right.(state)
		return a.tenure == b.tenure && a.highest == b.highest && a.finished == b.finished && maps.Equal(a.phases, b.phases)
	},
}

// step applies a call, and reports whether its result is legal. An unknown result is legal only where the call has an
// effect, which keeps the search from trying it everywhere else.
func (s *state) step(c call) bool {
	was := s.phases[c.request]
	switch c.kind + " " + c.result {
	case "acquire granted":
		return (was == live || s.grant(c)) && s.shows(c.shown) && c.shown.request == c.request
	case "acquire unknown":
		return s.grant(c)
	case "acquire notGranted":
		return was == unused && !s.admits(c) && s.shows(c.shown)
	case "acquire ended", "renew ended":
		return was == released || was == ended
	case "renew live":
		return was == live
	case "release true":
		return was == released || was == live && s.end(c.request, released)
	case "release false":
		return was == ended
	case "release unknown":
		return was == live && s.end(c.request, released)
	case "withdraw ok":
		s.end(c.request, ended)
		return true
	case "withdraw unknown":
		return s.end(c.request, ended)
	case "expire unknown":
		return was == live && s.end(c.request, ended)
	case "verify live":
		return s.token == c.token
	case "verify ended":
		return s.token != c.token
	case "get ok":
		return s.shows(c.shown)
	case "finish ok":
		s.finished = true
		return true
	}
	return false
}

func (s *state) admits(c call) bool {
	return s.holders == 0 || s.shared && c.shared
}

// grant reports whether it could grant the request.
func (s *state) grant(c call) bool {
	if s.phases[c.request] != unused || !s.admits(c) {
		return false
	}
	s.holders++
	s.shared = c.shared
	s.setPhase(c.request, live)
	return true
}

// end ends a request, and reports false if it had ended before.
func (s *state) end(request string, to phase) bool {
	switch s.phases[request] {
	case released, ended:
		return false
	case live:
		if s.holders--; s.holders == 0 {
			s.tenure = tenure{}
		}
	}
	s.setPhase(request, to)
	return true
}

// shows reports whether a response may show v as the current lease. The first such response fixes the token.
func (s *state) shows(v view) bool {
	if s.holders == 0 {
		return v == view{}
	}
	if s.token == 0 {
		if v.token <= s.highest {
			return false
		}
		s.token, s.highest = v.token, v.token
	}
	return s.phases[v.request] == live && v.token == s.token && v.shared == s.shared
}

// setPhase copies the map, because Porcupine keeps earlier states.
func (s *state) setPhase(request string, to phase) {
	s.phases = maps.Clone(s.phases)
	s.phases[request] = to
}
