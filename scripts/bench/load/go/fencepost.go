package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"time"

	"fencepost.invalid/fencepost"
	"github.com/jackc/pgx/v5/pgxpool"
)

// openFencepost uses the Go client with its default options. The client moves to the leader by itself.
func openFencepost(endpoints []string, secure *tls.Config) (recipe, error) {
	client, err := fencepost.NewClient(fencepost.Config{Endpoints: endpoints, TLS: secure})
	if err != nil {
		return recipe{}, err
	}
	waiting := func(wait time.Duration) acquireFunc {
		return func(name string) (releaseFunc, error) {
			lease, err := client.Acquire(ctx, name, fencepost.Options{Wait: wait})
			return func() error { return lease.Release(ctx) }, err
		}
	}
	job := func(update func(*pgxpool.Pool, *fencepost.Lease) error) jobFunc {
		return func(db *pgxpool.Pool, name string) (releaseFunc, error) {
			lease, err := client.Acquire(ctx, name, fencepost.Options{})
			if err != nil {
				return nil, err
			}
			return func() error { return lease.Release(ctx) }, update(db, lease)
		}
	}
	return recipe{
		acquire: waiting(0),
		queue:   waiting(10 * time.Minute),
		acquireWith: func(name, filler string) (releaseFunc, error) {
			lease, err := client.Acquire(ctx, name, fencepost.Options{Metadata: map[string]string{"filler": filler}})
			return func() error { return lease.Release(ctx) }, err
		},
		keep: func(name string, lost func()) error {
			lease, err := client.Acquire(ctx, name, fencepost.Options{})
			if err == nil {
				context.AfterFunc(lease.Context(), lost)
			}
			return err
		},
		list: func(prefix string) (int64, error) {
			listing, err := client.List(ctx, prefix)
			return int64(len(listing.Domains)), err
		},
		replay: func(revision, events int64) (count int64, err error) {
			for item, err := range client.Observe(ctx, "", revision) {
				if count += int64(len(item.Changes)); err != nil || count >= events {
					return count, err
				}
			}
			return count, nil
		},
		job: job(fencedUpdate),
		columnJob: job(func(db *pgxpool.Pool, lease *fencepost.Lease) error {
			return checkedUpdate(db, lease.Info().Domain, lease.Info().Token)
		}),
		close: client.Close,
	}, nil
}

// openUnary makes one unary gRPC call for each operation, as a generated stub does. It stays with its first endpoint,
// like gRPC's default policy, so a follower forwards its calls.
func openUnary(endpoints []string, secure *tls.Config) (recipe, error) {
	conn, err := dial(endpoints[0], secure)
	if err != nil {
		return recipe{}, err
	}
	acquire := func(name string) (releaseFunc, error) {
		request := message{}.with(acquireDomain, []byte(name)).with(acquireRequestID, requestID()).
			with(acquireHolder, []byte(holder)).withNumber(acquireTTL, uint64(ttl.Milliseconds()))
		var token uint64
		err := conn.Invoke(ctx, service+"Acquire", request, func(response message) {
			token = response.get(acquireGranted).number(leaseToken)
		})
		return func() error {
			lease := message{}.with(leaseDomain, []byte(name)).withNumber(leaseToken, token)
			var released bool
			err := conn.Invoke(ctx, service+"Release", message{}.with(releaseLease, lease), func(response message) {
				released = response.number(releaseReleased) == 1
			})
			return expect(released, err)
		}, expect(token > 0, err)
	}
	return recipe{acquire: acquire, close: conn.Close}, nil
}

func requestID() []byte {
	var b [16]byte
	rand.Read(b[:])
	return fmt.Appendf(nil, "%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
