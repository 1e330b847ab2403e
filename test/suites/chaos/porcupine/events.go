package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"
	"time"
)

// event is one line of an event log; see ../events.ts.
type event struct {
	Type, Op, Failed string
	At               float64
	Call             struct {
		Type, Domain, RequestID string
		TTLMs                   float64
		Shared                  bool
		Lease                   leaseRef
		Leases                  []leaseRef
	}
	Answer *response
}

type response struct {
	Outcome struct {
		Type           string
		Lease, Current lease
	}
	Results  []struct{ Type string }
	Released bool
	Lease    lease
}

type leaseRef struct {
	Domain string
	Token  int64
}

type lease struct {
	leaseRef
	Holder string
	Shared bool
	Share  leaseRef
}

// readHistories returns the plain gRPC calls on each domain, without those that are known to have had no effect.
func readHistories(logs fs.FS) (map[string][]call, error) {
	starts, ends, err := readEvents(logs)
	if err != nil {
		return nil, err
	}
	histories := map[string][]call{}
	requests := map[leaseRef]string{}
	for _, start := range starts {
		sent, end := start.Call, ends[start.Op]
		if end.Failed == "not-done" {
			continue
		}
		ref := sent.Lease
		if sent.Type == "renew" {
			ref = sent.Leases[0]
		}
		c := call{
			kind: sent.Type, request: cmp.Or(sent.RequestID, requests[ref]), shared: sent.Shared, token: ref.Token,
			ttl: duration(sent.TTLMs), from: duration(start.At), to: duration(end.At), result: unknown,
		}
		if end.Answer != nil {
			c.setResponse(*end.Answer)
		}
		if c.result == "granted" {
			grant := end.Answer.Outcome.Lease
			requests[cmp.Or(grant.Share, grant.leaseRef)] = c.request
		}
		domain, _, _ := strings.Cut(cmp.Or(sent.Domain, ref.Domain), "#")
		histories[domain] = append(histories[domain], c)
	}
	return histories, nil
}

// readEvents returns the starts of all calls in time order, and their ends by operation.
func readEvents(logs fs.FS) (starts []event, ends map[string]event, err error) {
	names, err := fs.Glob(logs, "*.jsonl")
	if err != nil {
		return nil, nil, err
	}
	ends = map[string]event{}
	for _, name := range names {
		text, err := fs.ReadFile(logs, name)
		if err != nil {
			return nil, nil, err
		}
		lines := bytes.Split(text, []byte("\n"))
		// A killed process may leave half a line at the end.
		for i, line := range lines[:len(lines)-1] {
			var e event
			if err := json.Unmarshal(line, &e); err != nil {
				return nil, nil, fmt.Errorf("%s:%d: %w", name, i+1, err)
			}
			switch e.Type {
			case "began":
				starts = append(starts, e)
			case "ended":
				ends[e.Op] = e
			}
		}
	}
	slices.SortStableFunc(starts, func(a, b event) int { return cmp.Compare(a.At, b.At) })
	return starts, ends, nil
}

func (c *call) setResponse(r response) {
	switch c.kind {
	case "renew":
		c.result = r.Results[0].Type
	case "release":
		c.result = strconv.FormatBool(r.Released)
	default:
		c.result = cmp.Or(r.Outcome.Type, "ok")
	}
	shown := cmp.Or(r.Outcome.Lease, r.Outcome.Current, r.Lease)
	// The callers end each holder name with the request id.
	_, request, _ := strings.Cut(shown.Holder, " ")
	c.shown = view{request, shown.Token, shown.Shared}
}

func duration(ms float64) time.Duration {
	return time.Duration(ms * float64(time.Millisecond))
}
