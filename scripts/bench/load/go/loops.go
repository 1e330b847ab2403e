package main

// These loops are those of ../loops.js, which explains them.

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

type outcome map[string]float64

func closedLoop(clients []recipe, load argument) (outcome, error) {
	m := meter{start: time.Now()}
	var started atomic.Int64
	continues := func() bool {
		hasTime := load.Ms == nil || msSince(m.start) < *load.Ms
		return hasTime && (load.Count == nil || float64(started.Add(1)-1) < *load.Count)
	}
	err := concurrently(len(clients)*load.InFlight, func(at int) (err error) {
		client := clients[at%len(clients)]
		acquire, name := client.acquire, fmt.Sprintf("bench/%d", at)
		if load.Contended {
			acquire, name = client.queue, "bench/contended"
		}
		for err == nil && continues() {
			err = m.cycle(acquire, name, time.Now())
		}
		return err
	})
	return m.outcome(), err
}

func openLoop(client recipe, load argument) (outcome, error) {
	errs := make([]error, int(math.Ceil(*load.Ms*load.PerSecond/1000)))
	m := meter{start: time.Now()}
	var cycles sync.WaitGroup
	for at := range errs {
		due := m.start.Add(time.Duration(float64(at) / load.PerSecond * float64(time.Second)))
		time.Sleep(time.Until(due))
		cycles.Go(func() { errs[at] = m.cycle(client.acquire, fmt.Sprintf("bench/%d", at), due) })
	}
	cycles.Wait()
	return m.outcome(), cmp.Or(errs...)
}

// A meter collects the latencies of acquires.
type meter struct {
	start     time.Time
	mutex     sync.Mutex
	latencies []float64
}

func (m *meter) cycle(acquire acquireFunc, name string, since time.Time) error {
	release, err := acquire(name)
	if err != nil {
		return err
	}
	latency := msSince(since)
	m.mutex.Lock()
	m.latencies = append(m.latencies, latency)
	m.mutex.Unlock()
	return release()
}

func (m *meter) outcome() outcome {
	cycles := float64(len(m.latencies))
	result := outcome{"cycles": cycles, "ms": msSince(m.start)}
	if cycles == 0 {
		return result
	}
	slices.Sort(m.latencies)
	for name, share := range map[string]float64{"p50": 0.5, "p99": 0.99, "max": 1} {
		result[name] = m.latencies[int(math.Ceil(cycles*share))-1]
	}
	return result
}

// concurrently waits for count calls of work, and returns one of their errors.
func concurrently(count int, work func(at int) error) error {
	errs := make([]error, count)
	var workers sync.WaitGroup
	for at := range count {
		workers.Go(func() { errs[at] = work(at) })
	}
	workers.Wait()
	return cmp.Or(errs...)
}

func msSince(start time.Time) float64 {
	return time.Since(start).Seconds() * 1000
}
