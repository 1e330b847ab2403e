package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// script parses calls of the form "KIND REQUEST RESULT [TOKEN [HOLDER]]". One call starts each second, an empty one only
// lets that time pass, and every TTL is 10 s. The names of readers start with r.
func script(text string) (calls []call) {
	for i, line := range strings.Split(text, ";") {
		at := time.Duration(i) * time.Second
		c := call{from: at, to: at + time.Millisecond, ttl: 10 * time.Second}
		var holder string
		if n, _ := fmt.Sscan(line, &c.kind, &c.request, &c.result, &c.token, &holder); n == 0 {
			continue
		}
		if c.result == "granted" {
			holder = c.request
		}
		if holder != "" {
			c.shown = view{holder, c.token, holder[0] == 'r'}
		}
		c.shared = c.request[0] == 'r'
		calls = append(calls, c)
	}
	return calls
}

func TestModel(t *testing.T) {
	const writer, reader = "acquire w1 granted 5;", "acquire r1 granted 5;"
	for _, c := range []struct{ rule, start, legal, illegal string }{
		{"writers exclude writers", writer, "acquire w2 notGranted 5 w1", "acquire w2 granted 6"},
		{"writers exclude readers", writer, "acquire r1 notGranted 5 w1", "acquire r1 granted 5"},
		{"readers exclude writers", reader, "acquire w1 notGranted 5 r1", "acquire w1 granted 5"},
		{"readers share a token", reader, "acquire r2 granted 5", "acquire r2 granted 6"},
		{"readers admit readers", reader, "acquire r2 granted 5", "acquire r2 notGranted 5 r1"},
		{"the last reader frees", reader + "acquire r2 granted 5; release r1 true;", "get - ok 5 r2", "get - ok"},
		{"tokens rise", reader + "release r1 true;", "acquire r2 granted 6", "acquire r2 granted 5"},
		{"reads are fresh", writer + "release w1 true;", "get - ok", "get - ok 5 w1"},
		{"a released token is stale", writer + "release w1 true;", "verify - ended 5", "verify - live 5"},
		{"a held token is current", writer, "verify - live 5", "verify - ended 5"},
		{"an ended lease stays ended", writer + "withdraw w1 ok;", "renew w1 ended", "renew w1 live"},
		{"a release can be repeated", writer + "release w1 true;", "release w1 true", "release w1 false"},
		{"a late copy has no effect", "withdraw w1 ok;", "acquire w1 ended", "acquire w1 granted 5"},
		{"a lease lasts for its TTL", writer + ";;;;;;;;", "; renew w1 ended", "renew w1 ended"},
		{"a renewal extends a lease", writer + "renew w1 live;;;;;;;;;", "; get - ok", "get - ok"},
		{"a lost acquire may be late", "acquire w1 unknown; get - ok;", "get - ok 5 w1", "withdraw w1 ok; get - ok 5 w1"},
		{"a lost release may be late", writer + "release w1 unknown;", "get - ok 5 w1; get - ok", "get - ok; get - ok 5 w1"},
		{"an unseen reader holds", reader + "acquire r2 unknown; release r1 true;", "verify - live 5", "withdraw r2 ok; verify - live 5"},
	} {
		for end, want := range map[string]porcupine.CheckResult{c.legal: porcupine.Ok, c.illegal: porcupine.Illegal} {
			if got := search(script(c.start + end)); got != want {
				t.Errorf("%s: %q is %s, expected %s", c.rule, c.start+end, got, want)
			}
		}
	}
}

func TestVerdictOfARun(t *testing.T) {
	const readers = "acquire r1 granted 5; acquire r2 granted 5;"
	const complete = readers + "release r1 true; release r2 true; acquire w1 granted 6; get - ok 6 w1"
	always := func(verdict porcupine.CheckResult) func([]call) porcupine.CheckResult {
		return func([]call) porcupine.CheckResult { return verdict }
	}
	if _, err := checkRun(map[string][]call{"d": script(complete)}, search); err != nil {
		t.Error(err)
	}
	for _, c := range []struct {
		calls, want string
		search      func([]call) porcupine.CheckResult
	}{
		{complete + "; get - ok", "not linearizable", search},
		{"acquire r1 granted 5; acquire r1 granted 5", "no reader joined", search},
		{readers, "too few calls", search},
		{complete, "no verdict", always(porcupine.Unknown)},
		{complete, "got the verdict Ok", always(porcupine.Ok)},
	} {
		if _, err := checkRun(map[string][]call{"d": script(c.calls)}, c.search); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("expected an error with %q, got %v", c.want, err)
		}
	}
}
