// Package fencepost is the Go client of Fencepost, a replicated lease service with fencing tokens. The package calls
// the nodes' gRPC port.
//
// A lease is a lock with a time limit on a name, which is called its domain. Each grant has a token that is higher
// than those of earlier holders. A store that remembers the highest token, its fence, can therefore reject a holder
// that was paused and has lost its lease without noticing.
//
// # Connecting
//
// Create one [Client] for each cluster, and share it between goroutines. The zero [Config] reads the environment, and
// otherwise uses the local nodes of "fencepost dev". [Client.Close] releases all leases.
//
//	client, err := fencepost.NewClient(fencepost.Config{})
//	if err != nil {
//		return err
//	}
//	defer client.Close()
//
// # Holding a lease
//
// [Client.WithLease] acquires a lease, renews it while a function runs, and releases it. A loss cancels the function's
// context. [Client.Acquire] returns a [Lease] for work that does not fit into one function, and [Client.WithLeases]
// takes several domains without a deadlock. [Options] choose the TTL, the wait, a semaphore or a shared lease.
//
// # Fencing the data
//
// A lease alone protects no data, because a process can be paused right after any check. Read and write only through a
// guard, which checks the token in the same transaction:
//
//	guard := sqlfence.Postgres(db)
//	err = client.WithLease(ctx, "stock", fencepost.Options{}, func(ctx context.Context, lease *fencepost.Lease) error {
//		return guard.Fenced(ctx, lease, func(ctx context.Context, tx *sql.Tx) error {
//			_, err := tx.ExecContext(ctx, "update stock set qty = qty - 1")
//			return err
//		})
//	})
//
// Package [fencepost.invalid/fencepost/sqlfence] guards PostgreSQL, MySQL and MariaDB, and package
// [fencepost.invalid/fencepost/redisfence] guards Redis. If another service owns the data, send the lease with
// [LeaseInfo.SetHeaders], and read it there with [LeaseFromHeaders].
//
// # Leaders, groups and watches
//
// [Client.Elect] runs a function while this process leads, and campaigns again after a loss. [Client.Group] divides
// shards over the workers that are alive, and [ShardOf] maps a key to its shard. [Client.Get] and [Client.List] read
// the current holders. [Client.Observe] and [Client.ObserveLeader] iterate over their changes.
//
// # Errors
//
// The client retries a call on other nodes for up to [Config.CallTimeout]. Match what remains with [errors.Is] and
// [errors.As]:
//
//   - [ErrNotGranted], a [NotGrantedError]: the domain was not available within the wait.
//   - [ErrLost], a [LostError]: stop the work, and acquire a new lease for more.
//   - [ErrClosed], or the error of the caller's context.
//   - [Error]: any other failure, with a stable code.
//
// # Logs, telemetry and tests
//
// Warnings go to [log/slog]. A [Listener] gets each grant, loss and release, and the separate module
// [fencepost.invalid/fencepost/otelfencepost] turns those into spans and metrics. Package
// [fencepost.invalid/fencepost/fenceposttest] starts a real cluster in a test, and takes leases away on demand.
package fencepost
