// Package fenceposttest gives a test its own Fencepost cluster of real processes, and injects faults into it.
//
// It runs "fencepost dev --control". The command is the executable that FENCEPOST_TEST_COMMAND names, or else fencepost
// on the PATH, or else node_modules/.bin/fencepost in the working directory or above.
package fenceposttest

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
)

// Cluster is a temporary cluster. Parallel subtests may share it. Each method fails the given test if it does not succeed
// within two minutes, so call it from that test's goroutine.
type Cluster struct {
	// IDs names the nodes: "n1", "n2" and so on.
	IDs []string
	// Endpoints has their gRPC addresses, for [fencepost.Config.Endpoints].
	Endpoints []string

	control *control
}

// Start starts 1, 3 or 5 nodes on free ports. The nodes and their data vanish when the test ends, and also if its process
// is killed. Guards store the issuer "fencepost:testing", so use a database that is only for tests.
func Start(t testing.TB, nodes int) *Cluster {
	t.Helper()
	cluster, err := start(nodes)
	must(t, err)
	t.Cleanup(cluster.Stop)
	return cluster
}

// StartShared starts nodes like [Start], for all tests of a package. Call it in TestMain, and call [Cluster.Stop] after
// m.Run. Leases and minimum holds outlive the test that took them, so give each test its own domains, or call
// [Cluster.Reset] between tests. A cluster that starts later has higher tokens, so a test that also calls [Start] needs
// its own domains in the database.
func StartShared(nodes int) (*Cluster, error) {
	cluster, err := start(nodes)
	if err != nil {
		return nil, fmt.Errorf("fenceposttest: %w", err)
	}
	return cluster, nil
}

func start(nodes int) (*Cluster, error) {
	if nodes != 1 && nodes != 3 && nodes != 5 {
		return nil, fmt.Errorf("nodes is %d, but must be 1, 3 or 5", nodes)
	}
	control, err := startControl("dev", "--control", "--nodes", strconv.Itoa(nodes))
	if err != nil {
		return nil, err
	}
	ready, err := control.receive()
	if err != nil {
		control.stop()
		return nil, err
	}
	return &Cluster{IDs: ready.IDs, Endpoints: ready.Endpoints, control: control}, nil
}

// Stop kills the nodes, and deletes their data. A second call has no effect.
func (c *Cluster) Stop() {
	c.control.stop()
}

// Reset ends every lease, minimum hold and cool-down, so that the next test can use the same domains. That includes the
// leases of [Cluster.Supersede], and those of tests that run in parallel. A client that still waits gets its domain.
// Tokens keep rising, semaphores keep their counts, and schedules and faults of nodes remain.
func (c *Cluster) Reset(t testing.TB) {
	t.Helper()
	c.send(t, command{Op: "reset"})
}

// Client returns a new client of the cluster, which is closed when the test ends.
func (c *Cluster) Client(t testing.TB) *fencepost.Client {
	t.Helper()
	client, err := fencepost.NewClient(fencepost.Config{Endpoints: c.Endpoints})
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// Leader waits for a leader that a majority follows, and returns its id. It fails at once if there is no majority.
func (c *Cluster) Leader(t testing.TB) string {
	t.Helper()
	return c.send(t, command{Op: "leader"}).Node
}

// KillLeader kills the node that [Cluster.Leader] returns, and returns its id.
func (c *Cluster) KillLeader(t testing.TB) string {
	t.Helper()
	return c.send(t, command{Op: "killLeader"}).Node
}

// Kill kills a node with SIGKILL.
func (c *Cluster) Kill(t testing.TB, node string) {
	t.Helper()
	c.send(t, command{Op: "kill", Node: node})
}

// Restart starts a node again on its data and ports. It kills the node first if that still runs.
func (c *Cluster) Restart(t testing.TB, node string) {
	t.Helper()
	c.send(t, command{Op: "restart", Node: node})
}

// Pause sends SIGSTOP to a node. It does not work on Windows.
func (c *Cluster) Pause(t testing.TB, node string) {
	t.Helper()
	c.send(t, command{Op: "pause", Node: node})
}

// Resume sends SIGCONT to a node.
func (c *Cluster) Resume(t testing.TB, node string) {
	t.Helper()
	c.send(t, command{Op: "resume", Node: node})
}

// Partition separates the nodes from the others, and replaces any earlier partition. Clients still reach every node.
func (c *Cluster) Partition(t testing.TB, nodes ...string) {
	t.Helper()
	c.send(t, command{Op: "partition", Nodes: nodes})
}

// Heal ends the partition.
func (c *Cluster) Heal(t testing.TB) {
	t.Helper()
	c.send(t, command{Op: "heal"})
}

// Expire ends the lease of a domain, slot or shard by force, and the next waiter gets it. The holder learns of the loss
// by its next renewal. The test fails if the domain is not held.
func (c *Cluster) Expire(t testing.TB, domain string) {
	t.Helper()
	c.send(t, command{Op: "expire", Domain: domain})
}

// Supersede ends the domain's lease, and grants the domain to a successor until [Cluster.Release]. The holder learns of
// the loss at its next renewal. Open a guard with the result, so that it rejects the holder's token.
func (c *Cluster) Supersede(t testing.TB, domain string) fencepost.LeaseInfo {
	t.Helper()
	lease := c.send(t, command{Op: "supersede", Domain: domain}).Lease
	return fencepost.LeaseInfo{Domain: lease.Domain, Token: lease.Token, Issuer: lease.Issuer, Incarnation: lease.Incarnation}
}

// Release releases the lease that [Cluster.Supersede] has acquired on the domain.
func (c *Cluster) Release(t testing.TB, domain string) {
	t.Helper()
	c.send(t, command{Op: "release", Domain: domain})
}

// Trigger starts the oldest unfinished run of a schedule now, waits for that attempt, and returns the run's due time.
// The test fails if the attempt does not succeed, if no replica appears within 20 s, or if the job still runs after 90 s.
// The job must not call this cluster's methods, which run one at a time.
func (c *Cluster) Trigger(t testing.TB, domain string) time.Time {
	t.Helper()
	return c.send(t, command{Op: "trigger", Domain: domain}).DueAt
}

func (c *Cluster) send(t testing.TB, request command) response {
	t.Helper()
	got, err := c.control.roundTrip(request)
	must(t, err)
	return got
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("fenceposttest: %v", err)
	}
}
