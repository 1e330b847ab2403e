package fencepost_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"time"

	"fencepost.invalid/fencepost"
)

// The examples with a client need a cluster, such as that of "fencepost dev".
func Example() {
	client, err := fencepost.NewClient(fencepost.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	options := fencepost.Options{TTL: 10 * time.Second, Wait: time.Minute}
	err = client.WithLease(context.Background(), "reports/daily", options, func(ctx context.Context, lease *fencepost.Lease) error {
		// Pass ctx to each step, and the lease to the guard of your data.
		fmt.Println("working under token", lease.Token)
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}

// Without a wait, a job is skipped while another process runs it.
func ExampleClient_Acquire() {
	client, err := fencepost.NewClient(fencepost.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	ctx := context.Background()
	lease, err := client.Acquire(ctx, "jobs/cleanup", fencepost.Options{})
	if errors.Is(err, fencepost.ErrNotGranted) {
		fmt.Println("skipped")
		return
	}
	if err != nil {
		log.Fatal(err)
	}
	defer lease.Release(ctx)

	// Work under lease.Context(), which ends with the lease.
	fmt.Println("cleaning up under token", lease.Token)
}

func ExampleClient_Elect() {
	client, err := fencepost.NewClient(fencepost.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	err = client.Elect(context.Background(), "scheduler", fencepost.Options{}, func(ctx context.Context, lease *fencepost.Lease) error {
		for round := range 3 {
			select {
			case <-ctx.Done():
				return context.Cause(ctx) // After a loss, Elect campaigns again.
			case <-time.After(100 * time.Millisecond):
				fmt.Println("leading round", round)
			}
		}
		return nil // The leader resigns.
	})
	if err != nil {
		log.Fatal(err)
	}
}

func ExampleClient_Group() {
	client, err := fencepost.NewClient(fencepost.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	// The worker leaves when the context ends. A service would use signal.NotifyContext.
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err = client.Group(ctx, "mailers", fencepost.GroupOptions{Shards: 4}, func(ctx context.Context, shard int, lease *fencepost.Lease) error {
		fmt.Println("serving shard", shard, "under token", lease.Token)
		<-ctx.Done()
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}

// A watch that starts after the revision of a list misses no change.
func ExampleClient_Observe() {
	client, err := fencepost.NewClient(fencepost.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	listing, err := client.List(context.Background(), "jobs/")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(len(listing.Domains), "domains are in use")

	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for observation, err := range client.Observe(ctx, "jobs/", listing.Revision+1) {
		if err != nil {
			log.Fatal(err)
		}
		for _, change := range observation.Changes {
			fmt.Println(change.Domain, change.Kind)
		}
	}
}

func ExampleError() {
	_, err := fencepost.NewClient(fencepost.Config{CallTimeout: time.Millisecond})
	if failure, ok := errors.AsType[*fencepost.Error](err); ok {
		fmt.Println(failure.Code, failure.Retryable)
	}
	// Output: INVALID_OPTIONS false
}

func ExampleLeaseFromHeaders() {
	// The holder calls SetHeaders on its lease.
	sent := fencepost.LeaseInfo{Domain: "stock", Token: 42, Issuer: "fencepost:prod", Incarnation: "7f3a"}
	header := http.Header{}
	if err := sent.SetHeaders(header); err != nil {
		log.Fatal(err)
	}

	// The service that owns the data passes the result to its guard.
	received, err := fencepost.LeaseFromHeaders(header)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(received.Domain, received.Token)
	// Output: stock 42
}

func ExampleEncodeDomain() {
	domain, err := fencepost.EncodeDomain("Q1 report.pdf")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(domain)
	// Output: Q1=20report.pdf
}

func ExampleShardOf() {
	shard, err := fencepost.ShardOf("customer-42", 16)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(shard)
	// Output: 3
}
