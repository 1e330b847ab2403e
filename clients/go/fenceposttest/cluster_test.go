package fenceposttest

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"fencepost.invalid/fencepost"
)

func failsWith(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Fatalf("got %v, want %s", err, part)
	}
}

func TestTriggerDoesARun(t *testing.T) {
	if os.Getenv(commandVariable) == "" {
		t.Skip("needs the command: npm test -- test/suites/clients/go")
	}
	cluster := Start(t, 1)
	client := cluster.Client(t)
	runs := make(chan fencepost.Run, 1)
	options := fencepost.ScheduleOptions{Cron: "0 0 29 2 *", TimeZone: "UTC"}
	go client.Schedule(t.Context(), "job", options, func(_ context.Context, _ *fencepost.Lease, run fencepost.Run) error {
		runs <- run
		return nil
	})
	dueAt := cluster.Trigger(t, "job")
	if run := <-runs; !run.DueAt.Equal(dueAt) {
		t.Fatalf("the job got %v, but Trigger returned %v", run.DueAt, dueAt)
	}
}

func TestEveryFault(t *testing.T) {
	if os.Getenv(commandVariable) == "" {
		t.Skip("needs the command: npm test -- test/suites/clients/go")
	}
	var endpoints []string
	t.Cleanup(func() {
		for _, endpoint := range endpoints {
			_, err := net.Dial("tcp", endpoint)
			failsWith(t, err, "refused")
		}
	})
	cluster, ctx := Start(t, 3), context.Background()
	endpoints = cluster.Endpoints
	client := cluster.Client(t)
	lease, err := client.Acquire(ctx, "a", fencepost.Options{TTL: time.Hour})
	must(t, err)
	hasNoLeader := func() {
		t.Helper()
		_, err := cluster.control.roundTrip(command{Op: "leader"})
		failsWith(t, err, "a leader needs 2 of 3")
	}
	killed, leader := cluster.KillLeader(t), cluster.Leader(t)
	cluster.Pause(t, leader)
	hasNoLeader()
	cluster.Resume(t, leader)
	cluster.Partition(t, leader)
	hasNoLeader()
	cluster.Heal(t)
	cluster.Leader(t)
	cluster.Kill(t, leader)
	hasNoLeader()
	cluster.Restart(t, killed)

	next := cluster.Supersede(t, "a")
	if next.Domain != "a" || next.Token <= lease.Token || next.Issuer != lease.Issuer || next.Incarnation != lease.Incarnation {
		t.Fatalf("%#v does not follow %#v", next, lease.Info())
	}
	if err := lease.Release(ctx); !errors.Is(err, fencepost.ErrLost) {
		t.Fatalf("got %v, want a loss", err)
	}
	cluster.Release(t, "a")
	lease, err = client.Acquire(ctx, "a", fencepost.Options{})
	must(t, err)
	cluster.Expire(t, lease.Domain)
	if err := lease.Release(ctx); !errors.Is(err, fencepost.ErrLost) {
		t.Fatalf("got %v after Expire, want a loss", err)
	}
}

func TestASharedNodeOutlivesItsTests(t *testing.T) {
	if os.Getenv(commandVariable) == "" {
		t.Skip("needs the command: npm test -- test/suites/clients/go")
	}
	_, err := StartShared(2)
	failsWith(t, err, "fenceposttest: nodes is 2")
	cluster, err := StartShared(1)
	must(t, err)
	defer cluster.Stop()
	for _, name := range []string{"first", "second"} {
		t.Run(name, func(t *testing.T) {
			defer cluster.Reset(t)
			client, ctx := cluster.Client(t), context.Background()
			job, err := client.Acquire(ctx, "job", fencepost.Options{MinHold: time.Hour})
			must(t, err)
			must(t, job.Release(ctx))
			_, err = client.Acquire(ctx, "account", fencepost.Options{})
			must(t, err)
			cluster.Supersede(t, "account")
		})
	}
	cluster.Stop()
	_, err = net.Dial("tcp", cluster.Endpoints[0])
	failsWith(t, err, "refused")
}

func TestTheCommandIsFoundAndItsFailureIsShown(t *testing.T) {
	root := t.TempDir()
	before, err := os.Getwd()
	must(t, err)
	defer os.Chdir(before)
	must(t, os.Mkdir(filepath.Join(root, "below"), 0o700))
	must(t, os.Chdir(filepath.Join(root, "below")))
	t.Setenv("PATH", filepath.Join(root, "path"))
	t.Setenv(commandVariable, "")
	expectCommandIn := func(folder string) {
		must(t, os.MkdirAll(filepath.Join(root, folder), 0o700))
		script := "#!/bin/sh\necho \"in " + folder + "$" + commandVariable + ".\" >&2"
		must(t, os.WriteFile(filepath.Join(root, folder, "fencepost"), []byte(script), 0o700))
		control, err := startControl()
		must(t, err)
		_, err = control.receive()
		failsWith(t, err, "in "+folder+".")
	}
	_, err = findCommand()
	failsWith(t, err, "or set "+commandVariable)
	expectCommandIn("node_modules/.bin")
	expectCommandIn("path")
	t.Setenv(commandVariable, filepath.Join(root, "named/fencepost"))
	_, err = findCommand()
	failsWith(t, err, "must be the path of an executable")
	expectCommandIn("named")
}
