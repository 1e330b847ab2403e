package main

import (
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
)

// A fixed flow-control window spares the pings with which grpc-go would size it.
const watchWindow = 4 << 20

// A watcher has its own connection, and counts the events of the cycles. It skips each event by its length. Real
// watchers decode on their own machines, whereas here that work would take the cores from the nodes.
type watcher struct{ events atomic.Int64 }

// watch returns when the node has confirmed the watch. A watch that ends also ends this process.
func watch(address string) (*watcher, error) {
	conn, err := dial(address, nil, grpc.WithStaticStreamWindowSize(watchWindow), grpc.WithStaticConnWindowSize(watchWindow))
	if err != nil {
		return nil, err
	}
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, service+"Watch")
	if err != nil {
		return nil, err
	}
	if err := stream.SendMsg(message{}.with(watchPrefix, []byte("bench/"))); err != nil {
		return nil, err
	}
	w := new(watcher)
	if err := stream.RecvMsg(w.count); err != nil {
		return nil, err
	}
	go func() {
		for {
			if err := stream.RecvMsg(w.count); err != nil {
				log.Fatalf("a watch ended after %d events: %v", w.events.Load(), err)
			}
		}
	}()
	return w, nil
}

func (w *watcher) count(response message) {
	var events int64
	response.get(watchEvents).each(eventsEvent, func(message) { events++ })
	w.events.Add(events)
}

// awaitEvents waits until each watcher has received exactly this many events since the last call.
func awaitEvents(watchers []*watcher, expected int64) error {
	start := time.Now()
	for _, w := range watchers {
		for w.events.Load() < expected && time.Since(start) < time.Minute {
			time.Sleep(time.Millisecond)
		}
		if received := w.events.Swap(0); received != expected {
			return fmt.Errorf("a watcher received %d events instead of %d", received, expected)
		}
	}
	return nil
}
