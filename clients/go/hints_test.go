package fencepost

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"
)

func TestADurationWithoutAUnitIsRejected(t *testing.T) {
	const hint = "write 15 * time.Second"
	for name, options := range map[string]Options{
		"TTL": {TTL: 60}, "Wait": {Wait: 60}, "CoolDown": {CoolDown: 60}, "MinHold": {MinHold: 60},
	} {
		fails(t, options.validate("a"), CodeInvalidOptions, name+" is 60ns", hint)
	}
	fails(t, Options{TTL: 60}.validate("a"), CodeInvalidOptions, "from the cluster's minimum (3 s by default) to 24h")
	_, err := Config{CallTimeout: 60}.resolve(environment())
	fails(t, err, CodeInvalidOptions, hint)
	equal(t, strings.Contains(Options{TTL: 2 * day}.validate("a").Error(), hint), false)
	must(t, Options{Wait: time.Millisecond}.validate("a"))
}

func TestOnlyRefusedDefaultEndpointsSuggestACluster(t *testing.T) {
	// The local port of an open connection has no listener, and no other test can bind it.
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	connection, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}).Dial("tcp", listener.Addr().String())
	must(t, err)
	defer connection.Close()
	dead := connection.LocalAddr().String()
	for variable, hints := range map[string]int{"": 1, dead: 0} {
		resolved, err := Config{CallTimeout: 500 * time.Millisecond}.resolve(environment(endpointsVariable, variable))
		must(t, err)
		resolved.addresses = []string{dead}
		client := newClient(resolved, systemClock())
		defer client.Close()
		until(t, "a refused connection", func() bool {
			_, err = client.Acquire(testContext(t), "a", Options{})
			return strings.Contains(err.Error(), "refused")
		})
		equal(t, strings.Count(err.Error(), `"fencepost dev", or set FENCEPOST_ENDPOINTS`), hints)
	}
}

func TestInvalidArgumentsAreExplained(t *testing.T) {
	client, ctx := connect(t, Config{}, newFakeNode(t)), testContext(t)
	_, err := client.AcquireAll(ctx, []string{"a", "b c"}, Options{Slots: 2, Shared: true})
	fails(t, err, CodeInvalidOptions, `"b c"`, "single domain", "Shared lease")
	fails(t, client.Elect(ctx, "a", Options{Shared: true}, nil), CodeInvalidOptions, "cannot share")
	err = client.Group(ctx, strings.Repeat("a", 211), GroupOptions{TTL: 1, RebalanceDelay: day, StopTimeout: -1}, nil)
	fails(t, err, CodeInvalidOptions, "210", "shards is 0", "TTL", "RebalanceDelay", "StopTimeout", "work")
	_, err = ShardOf("\xff", 1001)
	fails(t, err, CodeInvalidOptions, "1001", "UTF-8")
	_, err = observeAll(ctx, client.Client, "a", -1)
	fails(t, err, CodeInvalidOptions, "from is -1")
	_, err = observeAll(ctx, client.Client, "\xff", 0)
	fails(t, err, CodeInvalidOptions, "the prefix", "UTF-8")
	_, err = client.Get(ctx, "\xff")
	fails(t, err, CodeInvalidOptions, "Get", "UTF-8")
	err = client.Schedule(ctx, "a", ScheduleOptions{Cron: "\xff"}, func(context.Context, *Lease, Run) error { return nil })
	fails(t, err, CodeInvalidOptions, "Cron", "UTF-8")
}
