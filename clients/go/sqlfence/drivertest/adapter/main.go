// Command adapter runs the Go guards for the suite in test/guard/fenced/README.md.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/redisfence"
	"fencepost.invalid/fencepost/sqlfence"
)

type command struct {
	ID, Target, LimitMs, Preload, Repeat int64
	Op, Isolation, URL, Script, Before   string
	Lease                                map[string]string
	Leases                               []map[string]string
	Acquire                              struct {
		Domain string
		TTLMs  int64
		Shared bool
	}
	Steps      []step
	StepsAfter []step
	Statements []struct {
		Text    string
		Values  []any
		Enqueue *entry
	}
	Commands []redisfence.Command
	Keys     []string
	Args     []any
	Shape    string
	Headers  []messageHeader
	sqlfence.Migration
}

type messageHeader struct {
	Name   string
	Base64 []byte
	Value  any
}

type message map[string]any

var (
	client  = must(fencepost.NewClient(fencepost.Config{}))
	library = os.Getenv("GUARD_LIBRARY")
	fenced  operation
	output  = log.New(os.Stdout, "", 0)
	// resumes has a channel for each command that has waited.
	resumes sync.Map
	// held has the lease of each headers command.
	held sync.Map
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func write(m message) { output.Printf("%s", must(json.Marshal(m))) }

func main() {
	fenced = connect(os.Getenv("GUARD_URL"))
	write(message{"event": "ready"})
	lines := bufio.NewScanner(os.Stdin)
	// A command can carry a large payload for the outbox.
	lines.Buffer(nil, 16<<20)
	for lines.Scan() {
		var c command
		must(0, json.Unmarshal(lines.Bytes(), &c))
		go func() {
			response := message{"id": c.ID}
			if err := c.perform(context.Background(), response); err != nil {
				response["error"], response["message"] = kindOf(err), err.Error()
				failure, isCallError := errors.AsType[*fencepost.Error](err)
				response["notDone"] = isCallError && !failure.OutcomeUnknown
			}
			write(response)
		}()
	}
}

func (c command) perform(ctx context.Context, response message) error {
	switch c.Op {
	case "resume":
		resume, _ := resumes.Load(c.Target)
		close(resume.(chan struct{}))
		return nil
	case "release":
		lease, _ := held.LoadAndDelete(c.Target)
		return lease.(*fencepost.Lease).Release(ctx)
	case "block":
		return c.block(ctx)
	case "migrate":
		db := openDB(c.URL)
		defer db.Close()
		return sqlfence.Migrate(ctx, db, c.Migration)
	}
	lease, err := c.lease(ctx)
	if err != nil {
		return err
	}
	switch c.Op {
	case "fenced", "nested", "write", "redis":
		for left := max(c.Repeat, 1); left > 0 && err == nil; left-- {
			response["value"], err = fenced(ctx, c, lease)
		}
	case "headers":
		held.Store(c.ID, lease)
		header, fields := http.Header{}, message{}
		err = lease.Info().SetHeaders(header)
		for name := range header {
			fields[strings.ToLower(name)] = header.Get(name)
		}
		response["lease"] = fields
	default:
		err = fmt.Errorf("unknown operation %q", c.Op)
	}
	return err
}

func (c command) block(ctx context.Context) error {
	options := fencepost.Options{TTL: time.Duration(c.Acquire.TTLMs) * time.Millisecond}
	c.Op = "fenced"
	return client.WithLease(ctx, c.Acquire.Domain, options, func(_ context.Context, lease *fencepost.Lease) error {
		if _, err := fenced(ctx, c, lease); err != nil {
			return err
		}
		c.wait()
		if c.StepsAfter == nil {
			return nil
		}
		c.Steps = c.StepsAfter
		_, err := fenced(ctx, c, lease)
		return err
	})
}

func (c command) lease(ctx context.Context) (sqlfence.Lease, error) {
	switch c.Shape {
	case "list":
		return fencepost.LeaseFromHeaderList(c.Headers, func(h messageHeader) (string, []byte) { return h.Name, h.Base64 })
	case "map":
		table := message{}
		for _, h := range c.Headers {
			table[h.Name] = h.Value
			if h.Base64 != nil {
				table[h.Name] = h.Base64
			}
		}
		return fencepost.LeaseFromHeaderMap(table)
	}
	if c.Leases != nil {
		var leases []sqlfence.Lease
		for _, headers := range c.Leases {
			leases = append(leases, must(command{Lease: headers}.lease(ctx)))
		}
		if c.Op == "redis" {
			return redisfence.All(leases...), nil
		}
		return sqlfence.All(leases...), nil
	}
	if c.Lease == nil {
		options := fencepost.Options{TTL: time.Duration(c.Acquire.TTLMs) * time.Millisecond, Shared: c.Acquire.Shared}
		return client.Acquire(ctx, c.Acquire.Domain, options)
	}
	header := http.Header{}
	for name, value := range c.Lease {
		header.Set(name, value)
	}
	return fencepost.LeaseFromHeaders(header)
}

// wait ignores the context, as careless work does.
func (c command) wait() {
	resume := make(chan struct{})
	if _, repeated := resumes.LoadOrStore(c.ID, resume); !repeated {
		write(message{"event": "waiting", "target": c.ID})
		<-resume
	}
}

func kindOf(err error) string {
	switch {
	case err == errOwn:
		return "work"
	case errors.Is(err, sqlfence.ErrStale), errors.Is(err, redisfence.ErrStale):
		return "stale"
	case errors.As(err, new(*sqlfence.RejectedError)), errors.As(err, new(*redisfence.RejectedError)):
		return "rejected"
	case errors.Is(err, sqlfence.ErrMovedBack), errors.Is(err, redisfence.ErrMovedBack):
		return "moved_back"
	case errors.Is(err, sqlfence.ErrWorkTimeout):
		return "limit"
	case errors.Is(err, fencepost.ErrLost):
		return "lost"
	}
	return "failed"
}
