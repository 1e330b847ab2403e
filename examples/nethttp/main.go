// This service takes deposits, and regularly reports their total. Run any number of replicas.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync"
	"syscall"
	"time"

	"fencepost.invalid/fencepost"
	"github.com/jackc/pgx/v5/pgxpool"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	seconds, err := strconv.Atoi(cmp.Or(os.Getenv("REPORT_SECONDS"), "10"))
	if err != nil || seconds < 1 {
		return fmt.Errorf("REPORT_SECONDS is %q, but must be a positive integer", os.Getenv("REPORT_SECONDS"))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	pool, err := pgxpool.New(ctx, "") // The PG… variables name the database.
	if err != nil {
		return err
	}
	defer pool.Close()
	client, err := fencepost.NewClient(fencepost.Config{CallTimeout: 2 * time.Second})
	if err != nil {
		return err
	}
	defer client.Close()
	s := newService(pool, client)

	var jobs sync.WaitGroup
	jobs.Go(func() {
		if err := s.scheduleReports(ctx, time.Duration(seconds)*time.Second); err != nil {
			log.Printf("the reports have stopped: %v", err)
		}
	})
	defer jobs.Wait()

	address := "127.0.0.1:" + cmp.Or(os.Getenv("PORT"), "8000")
	server := &http.Server{Addr: address, Handler: s.routes(), ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		stop()
		return err
	case <-ctx.Done():
		// The requests in flight finish first, because closing the client would release their leases.
		return server.Shutdown(context.Background())
	}
}
