// Command conformance is the Go client's adapter for the suite in docs/testing/client-conformance.md.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"fencepost.invalid/fencepost"
)

type command struct {
	ID     int64  `json:"id"`
	Op     string `json:"op"`
	Domain string `json:"domain"`
	TTLMs  int64  `json:"ttlMs"`
	WaitMs int64  `json:"waitMs"`
	Target int64  `json:"target"`
}

type message map[string]any

type adapter struct {
	client *fencepost.Client

	mu      sync.Mutex
	cancels map[int64]context.CancelFunc
	leases  map[int64]*fencepost.Lease
}

func main() {
	client, err := fencepost.NewClient(fencepost.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	a := &adapter{client: client, cancels: map[int64]context.CancelFunc{}, leases: map[int64]*fencepost.Lease{}}
	a.write(message{"event": "ready"})
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			log.Fatalf("invalid command %q: %v", lines.Text(), err)
		}
		a.start(c)
	}
}

// start registers an acquire before the next command is read, so that a cancel always finds it.
func (a *adapter) start(c command) {
	a.mu.Lock()
	defer a.mu.Unlock()
	lease, cancel := a.leases[c.Target], a.cancels[c.Target]
	switch {
	case c.Op == "acquire":
		ctx, cancel := context.WithCancel(context.Background())
		a.cancels[c.ID] = cancel
		go a.acquire(ctx, c)
	case c.Op == "cancel" && cancel != nil:
		cancel()
		go a.write(message{"id": c.ID})
	case c.Op == "check" && lease != nil:
		valid := lease.Context().Err() == nil
		go a.write(message{"id": c.ID, "valid": valid, "remainingMs": lease.Remaining().Seconds() * 1000})
	case c.Op == "release" && lease != nil:
		go a.release(lease, c)
	default:
		go a.fail(c, fmt.Errorf("unknown operation %q or target %d", c.Op, c.Target))
	}
}

func (a *adapter) acquire(ctx context.Context, c command) {
	lease, err := a.client.Acquire(ctx, c.Domain, fencepost.Options{
		TTL:  time.Duration(c.TTLMs) * time.Millisecond,
		Wait: time.Duration(c.WaitMs) * time.Millisecond,
	})
	if err != nil {
		a.fail(c, err)
		return
	}
	a.mu.Lock()
	a.leases[c.ID] = lease
	a.mu.Unlock()
	a.write(message{"id": c.ID, "token": strconv.FormatInt(lease.Token, 10)})
	<-lease.Context().Done()
	if errors.Is(context.Cause(lease.Context()), fencepost.ErrLost) {
		a.write(message{"event": "lost", "target": c.ID})
	}
}

func (a *adapter) release(lease *fencepost.Lease, c command) {
	if err := lease.Release(context.Background()); err != nil && !errors.Is(err, fencepost.ErrLost) {
		a.fail(c, err)
		return
	}
	a.write(message{"id": c.ID})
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
