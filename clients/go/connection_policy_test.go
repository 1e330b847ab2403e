package fencepost

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"
)

// All four clients replay these traces. The first lines of the file give the format.
func TestThePolicyTakesTheActionsOfEveryTrace(t *testing.T) {
	data, err := os.ReadFile("../connection-policy.txt")
	must(t, err)
	traces := strings.Split(strings.TrimSpace(string(data)), "\n\n")[1:]
	equal(t, len(traces) > 0, true)
	for _, trace := range traces {
		lines := strings.Split(trace, "\n")
		setup := parseEvent(lines[1])
		random, _ := strconv.ParseFloat(setup.fields["random"], 64)
		own := traits{redials: setup.is("redials")}
		policy := newConnectionPolicy(setup.number("endpoints"), own, func() float64 { return random })
		calls := map[int]*callState{}
		for _, line := range lines[2:] {
			event := parseEvent(line)
			if got := fmt.Sprint(event.apply(policy, calls)); got != event.action {
				t.Errorf("%s\n%s, but got %q", lines[0], line, got)
			}
		}
	}
}

type policyEvent struct {
	name, action string
	fields       map[string]string
}

func parseEvent(line string) policyEvent {
	event, action, _ := strings.Cut(line, " -> ")
	words := strings.Fields(event)
	fields := map[string]string{"now": words[0]}
	for _, word := range words[2:] {
		key, value, _ := strings.Cut(word, "=")
		fields[key] = value
	}
	return policyEvent{name: words[1], action: action, fields: fields}
}

func (e policyEvent) is(key string) bool { return e.fields[key] == "true" }

func (e policyEvent) number(key string) int {
	number, _ := strconv.Atoi(e.fields[key])
	return number
}

func (e policyEvent) ms(key string) time.Duration {
	return time.Duration(e.number(key)) * time.Millisecond
}

func (e policyEvent) apply(p *connectionPolicy, calls map[int]*callState) any {
	now, at, call := e.ms("now"), e.number("at"), calls[e.number("call")]
	attempt := sentAttempt{sentAt: e.ms("sent"), isRenewal: e.is("renewal")}
	switch e.name {
	case "heard":
		return p.heard(at, e.fields["node"], e.fields["leader"], e.ms("pace"))
	case "spread":
		return p.spread().Milliseconds()
	case "choose":
		return p.choose(now, attempt.isRenewal)
	case "chooseFollower":
		return p.chooseFollower(now)
	case "succeeded":
		p.succeeded(at)
	case "failed":
		p.failed(now, at, e.fields["reason"])
	case "overdueAfter":
		return p.overdueAfter(e.ms("usual"), e.ms("ttl")).Milliseconds()
	case "responded":
		return p.responded(now, at, attempt, e.fields["code"])
	case "timedOut":
		return p.timedOut(now, at, attempt)
	case "stalled":
		return p.stalled(now, at, attempt)
	case "overdue":
		p.overdue(now, at, attempt.sentAt)
	case "renewing":
		return p.renewing(now, at, e.is("connecting"))
	case "broke":
		return p.broke(now, at)
	case "disconnected":
		p.disconnected(at)
	case "dismissed":
		return p.dismissed(now, at)
	case "beganWaiting":
		return p.beganWaiting(at)
	case "endedWaiting":
		p.endedWaiting(at)
	case "tick":
		checks, again := p.tick()
		if !again {
			return "stop"
		}
		return listed(checks, func(each livenessCheck) string { return fmt.Sprintf("%d:%d", each.at, each.quiet) })
	case "checked":
		return listed(p.checked(at, e.fields["leader"]), strconv.Itoa)
	case "startCall":
		limits := callLimits{timeout: e.ms("timeout"), attempt: e.ms("attempt"), poll: e.ms("poll"), slack: e.ms("slack")}
		state := p.startCall(now, limits)
		calls[e.number("call")] = &state
	case "nextAttempt":
		return millisOrNone(p.nextAttempt(now, call))
	case "retry":
		return millisOrNone(p.retry(now, call, e.fields["reason"], e.ms("delay")))
	default:
		return "an unknown event"
	}
	return ""
}

func listed[T any](items []T, format func(T) string) string {
	var texts []string
	for _, each := range items {
		texts = append(texts, format(each))
	}
	return cmp.Or(strings.Join(texts, ","), "none")
}

func millisOrNone(d time.Duration, ok bool) any {
	if !ok {
		return "none"
	}
	return d.Milliseconds()
}
