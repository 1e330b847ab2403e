package fencepost

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestFakeTimePassesUnderALease(t *testing.T) {
	node := newFakeNode(t)
	outside := connect(t, Config{}, node)
	synctest.Test(t, func(t *testing.T) {
		_, err := outside.Acquire(t.Context(), "a", Options{})
		fails(t, err, CodeInvalidOptions, "synctest")
		client, err := NewClient(Config{Endpoints: []string{node.address}})
		must(t, err)
		defer client.Close()
		must(t, client.WithLease(t.Context(), "a", Options{}, func(context.Context, *Lease) error {
			time.Sleep(10 * testTTL)
			return nil
		}))
	})
}
