// Command conformance is the Go client's adapter for the suite in test/suites/clients/conformance/README.md.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"fencepost.invalid/fencepost"
)

type command struct {
	ID      int64    `json:"id"`
	Op      string   `json:"op"`
	Domain  string   `json:"domain"`
	TTLMs   int64    `json:"ttlMs"`
	WaitMs  int64    `json:"waitMs"`
	Target  int64    `json:"target"`
	Domains []string `json:"domains"`
	Slots   int      `json:"slots"`
	Shared  bool     `json:"shared"`
	Prefix  string   `json:"prefix"`
	Name    string   `json:"name"`
	Key     string   `json:"key"`
	Shards  int      `json:"shards"`
	Kind    string   `json:"kind"`
	Closes  bool     `json:"closes"`
	DelayMs int64    `json:"rebalanceDelayMs"`
	Work    string   `json:"work"`

	CoolDownMs        int64 `json:"coolDownMs"`
	CrashGraceMs      int64 `json:"crashGraceMs"`
	ProgressTimeoutMs int64 `json:"progressTimeoutMs"`

	Cron       string `json:"cron"`
	TimeZone   string `json:"timeZone"`
	EveryMs    int64  `json:"everyMs"`
	LatestOnly bool   `json:"latestOnly"`
	Fails      bool   `json:"fails"`
}

func (c command) options() fencepost.Options {
	return fencepost.Options{
		TTL:    time.Duration(c.TTLMs) * time.Millisecond,
		Wait:   time.Duration(c.WaitMs) * time.Millisecond,
		Slots:  c.Slots,
		Shared: c.Shared,

		CoolDown:        time.Duration(c.CoolDownMs) * time.Millisecond,
		CrashGrace:      time.Duration(c.CrashGraceMs) * time.Millisecond,
		ProgressTimeout: time.Duration(c.ProgressTimeoutMs) * time.Millisecond,
	}
}

type message map[string]any

type adapter struct {
	client *fencepost.Client
	finish chan struct{}

	mu      sync.Mutex
	cancels map[int64]context.CancelFunc
	leases  map[int64][]*fencepost.Lease
	// jobEnds tells the running job of each schedule whether to fail.
	jobEnds map[int64]chan bool
}

func main() {
	// Without the variable, the result is 0, which selects the default.
	callTimeout, _ := time.ParseDuration(os.Getenv("CALL_TIMEOUT_MS") + "ms")
	client, err := fencepost.NewClient(fencepost.Config{BearerTokenCallback: tokenCallback(), CallTimeout: callTimeout})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	a := &adapter{client: client, cancels: map[int64]context.CancelFunc{}, leases: map[int64][]*fencepost.Lease{}}
	a.finish = make(chan struct{})
	a.jobEnds = map[int64]chan bool{}
	terminated, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	context.AfterFunc(terminated, func() {
		client.Close()
		os.Exit(0)
	})
	a.write(message{"event": "ready", "complete": true})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			log.Fatalf("invalid command %q: %v", lines.Text(), err)
		}
		a.start(c)
	}
}

// start registers a command before the next one is read, so that a cancel always finds it.
func (a *adapter) start(c command) {
	a.mu.Lock()
	defer a.mu.Unlock()
	leases, cancel := a.leases[c.Target], a.cancels[c.Target]
	var ctx context.Context
	ctx, a.cancels[c.ID] = context.WithCancel(context.Background())
	switch {
	case c.Op == "acquire":
		go a.acquire(ctx, c)
	case c.Op == "acquireAll":
		go a.acquireAll(ctx, c)
	case c.Op == "list":
		go a.list(ctx, c)
	case c.Op == "watch":
		go a.watch(ctx, c)
	case c.Op == "group":
		go a.group(ctx, c)
	case c.Op == "elect":
		go a.elect(ctx, c)
	case c.Op == "schedule":
		a.jobEnds[c.ID] = make(chan bool, 1)
		go a.schedule(ctx, c, a.jobEnds[c.ID])
	case c.Op == "endJob" && a.jobEnds[c.Target] != nil:
		a.jobEnds[c.Target] <- c.Fails
		go a.write(message{"id": c.ID})
	case c.Op == "slowWork":
		go a.slowWork(ctx, c)
	case c.Op == "failingWork":
		fail := func(context.Context, []*fencepost.Lease) error { return errors.New("a secret") }
		go func() { a.respond(c, message{}, a.client.WithLeases(ctx, c.Domains, c.options(), fail)) }()
	case c.Op == "staleLeader":
		go a.staleLeader(ctx, c)
	case c.Op == "finish":
		close(a.finish)
		go a.write(message{"id": c.ID})
	case c.Op == "forget":
		clear(a.cancels)
		clear(a.leases)
		go a.write(message{"id": c.ID})
	case c.Op == "close":
		go func() { a.respond(c, message{}, a.client.Close()) }()
	case c.Op == "shardOf":
		shard, err := fencepost.ShardOf(c.Key, c.Shards)
		go a.respond(c, message{"shard": shard}, err)
	case c.Op == "cancel" && cancel != nil:
		cancel()
		go a.write(message{"id": c.ID})
	case c.Op == "check" && leases != nil:
		lease := leases[0]
		live, state := lease.Context().Err() == nil, lease.State()
		valid := live && state != fencepost.StateJeopardy
		go a.write(message{"id": c.ID, "valid": valid, "state": state, "remainingMs": lease.Remaining().Seconds() * 1000})
	case c.Op == "progress" && leases != nil:
		leases[0].Progress()
		go a.write(message{"id": c.ID})
	case c.Op == "release" && leases != nil:
		go a.release(leases, c)
	default:
		go a.fail(c, fmt.Errorf("unknown operation %q or target %d", c.Op, c.Target))
	}
}

func refOf(lease fencepost.LeaseInfo) message {
	return message{"domain": lease.Domain, "token": fmt.Sprint(lease.Token)}
}

func (a *adapter) keep(c command, leases ...*fencepost.Lease) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.leases[c.ID] = leases
}

func (a *adapter) acquire(ctx context.Context, c command) {
	lease, err := a.client.Acquire(ctx, c.Domain, c.options())
	if err != nil {
		a.fail(c, err)
		return
	}
	a.keep(c, lease)
	a.respond(c, refOf(lease.Info()), nil)
	<-lease.Context().Done()
	if errors.Is(context.Cause(lease.Context()), fencepost.ErrLost) {
		a.write(message{"event": "lost", "target": c.ID})
	}
}

func (a *adapter) acquireAll(ctx context.Context, c command) {
	leases, err := a.client.AcquireAll(ctx, c.Domains, c.options())
	a.keep(c, leases...)
	refs := []message{}
	for _, lease := range leases {
		refs = append(refs, refOf(lease.Info()))
	}
	a.respond(c, message{"leases": refs}, err)
}

func (a *adapter) list(ctx context.Context, c command) {
	listing, err := a.client.List(ctx, c.Prefix)
	refs := []message{}
	for _, domain := range listing.Domains {
		if domain.Lease != nil {
			refs = append(refs, refOf(*domain.Lease))
		}
	}
	a.respond(c, message{"leases": refs}, err)
}

func (a *adapter) watch(ctx context.Context, c command) {
	running := false
	for observation, err := range a.client.Observe(ctx, c.Prefix, 0) {
		if !running || err != nil {
			a.respond(c, message{}, err)
		}
		running = true
		for _, change := range observation.Changes {
			if change.Kind != fencepost.QueueChanged {
				a.write(message{"event": change.Kind, "target": c.ID, "domain": change.Domain, "token": fmt.Sprint(change.Token)})
			}
		}
	}
}

func (a *adapter) group(ctx context.Context, c command) {
	options := fencepost.GroupOptions{Shards: c.Shards, TTL: c.options().TTL}
	options.CrashGrace, options.ProgressTimeout = c.options().CrashGrace, c.options().ProgressTimeout
	options.RebalanceDelay = time.Duration(c.DelayMs) * time.Millisecond
	err := a.client.Group(ctx, c.Name, options, func(ctx context.Context, shard int, lease *fencepost.Lease) error {
		switch {
		case c.Work == "fails", c.Work == "firstFails" && shard == 0:
			return errors.New("the work failed")
		case c.Work == "returns":
			return nil
		}
		return a.work(ctx, c, shard, lease)
	})
	a.respond(c, message{}, err)
}

func (a *adapter) elect(ctx context.Context, c command) {
	err := a.client.Elect(ctx, c.Domain, c.options(), func(ctx context.Context, lease *fencepost.Lease) error {
		return a.work(ctx, c, 0, lease)
	})
	a.respond(c, message{}, err)
}

func (a *adapter) schedule(ctx context.Context, c command, fails <-chan bool) {
	options := fencepost.ScheduleOptions{Cron: c.Cron, TimeZone: c.TimeZone, LatestOnly: c.LatestOnly, TTL: c.options().TTL}
	options.Every = time.Duration(c.EveryMs) * time.Millisecond
	err := a.client.Schedule(ctx, c.Domain, options, func(_ context.Context, lease *fencepost.Lease, run fencepost.Run) error {
		started := refOf(lease.Info())
		started["event"], started["target"] = "started", c.ID
		started["dueAtMs"], started["attempt"] = run.DueAt.UnixMilli(), run.Attempt
		a.write(started)
		if <-fails {
			return errors.New("the job failed")
		}
		return nil
	})
	a.respond(c, message{}, err)
}

func (a *adapter) work(ctx context.Context, c command, shard int, lease *fencepost.Lease) error {
	a.write(message{"event": "started", "target": c.ID, "shard": shard, "token": fmt.Sprint(lease.Token)})
	<-ctx.Done()
	a.write(message{"event": "stopped", "target": c.ID, "shard": shard, "token": fmt.Sprint(lease.Token)})
	return nil
}

func (a *adapter) slowWork(ctx context.Context, c command) {
	work := func(ctx context.Context, lease *fencepost.Lease) error {
		a.write(message{"event": "started", "target": c.ID, "domain": lease.Domain, "token": fmt.Sprint(lease.Token)})
		if c.Closes {
			a.client.Close()
		}
		<-ctx.Done()
		a.write(message{"event": "stopping", "target": c.ID})
		<-a.finish
		return nil
	}
	var err error
	switch c.Kind {
	case "withLease":
		err = a.client.WithLease(ctx, c.Domain, c.options(), work)
	case "elect":
		err = a.client.Elect(ctx, c.Domain, c.options(), work)
	default:
		err = a.client.Group(ctx, c.Domain, fencepost.GroupOptions{Shards: 1, TTL: c.options().TTL},
			func(ctx context.Context, _ int, lease *fencepost.Lease) error { return work(ctx, lease) })
	}
	a.respond(c, message{}, err)
}

func (a *adapter) staleLeader(ctx context.Context, c command) {
	err := a.client.Elect(ctx, c.Domain, c.options(), func(_ context.Context, lease *fencepost.Lease) error {
		a.write(message{"event": "started", "target": c.ID, "domain": lease.Domain, "token": fmt.Sprint(lease.Token)})
		<-a.finish
		return errors.New("the token is stale")
	})
	a.respond(c, message{}, err)
}

func (a *adapter) release(leases []*fencepost.Lease, c command) {
	for _, lease := range leases {
		if err := lease.Release(context.Background()); err != nil && !errors.Is(err, fencepost.ErrLost) {
			a.fail(c, err)
			return
		}
	}
	a.write(message{"id": c.ID})
}

func (a *adapter) respond(c command, fields message, err error) {
	if err != nil {
		a.fail(c, err)
		return
	}
	fields["id"] = c.ID
	a.write(fields)
}

func (a *adapter) fail(c command, err error) {
	kind := "failed"
	if errors.Is(err, fencepost.ErrNotGranted) {
		kind = "not_granted"
	} else if errors.Is(err, context.Canceled) {
		kind = "cancelled"
	}
	a.write(message{"id": c.ID, "error": kind, "message": err.Error()})
}

func (a *adapter) write(m message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(m); err != nil {
		log.Fatal(err)
	}
}
