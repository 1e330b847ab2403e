package fencepost

import (
	"context"
	"errors"
	"testing"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
)

const testDueAtMs = 1_800_000_000_123

func grantRun(call *received) object {
	lease := leaseOf(call.Domain, 101)
	lease.Run = &pb.Run{DueAtUnixMs: testDueAtMs, Attempt: 2}
	return object{"requestId": call.RequestId, "granted": lease}
}

func TestScheduleReportsOnlyARealSuccess(t *testing.T) {
	broken := errors.New("broken")
	for name, each := range map[string]struct {
		job     func(context.Context, *testClient, *Lease) error
		outcome string
		failure error
	}{
		"the caller's context has ended": {
			func(ctx context.Context, _ *testClient, _ *Lease) error { return ctx.Err() }, "WORK_OUTCOME_SUCCEEDED", nil,
		},
		"an error": {
			func(context.Context, *testClient, *Lease) error { return broken }, "WORK_OUTCOME_FAILED", broken,
		},
		"a reported failure": {
			func(_ context.Context, _ *testClient, lease *Lease) error { lease.ReportFailure(broken); return nil },
			"WORK_OUTCOME_FAILED", nil,
		},
		"a lost lease": {
			func(_ context.Context, client *testClient, _ *Lease) error { client.jump(testTTL); return nil },
			"WORK_OUTCOME_ABANDONED", nil,
		},
		"the job's own release": {
			func(_ context.Context, _ *testClient, lease *Lease) error { return lease.Release(context.Background()) },
			"", errReleasedByJob,
		},
	} {
		t.Run(name, func(t *testing.T) {
			node := newFakeNode(t)
			node.on("Acquire", grantRun)
			client := connect(t, Config{}, node)
			ctx, stop := context.WithCancel(testContext(t))
			var failure error
			options := ScheduleOptions{Every: time.Hour, OnError: func(err error, _ Run) { failure = err }}
			must(t, client.Schedule(ctx, "a", options, func(ctx context.Context, lease *Lease, run Run) error {
				equal(t, run, Run{DueAt: time.UnixMilli(testDueAtMs).UTC(), Attempt: 2})
				stop()
				return each.job(ctx, client, lease)
			}))
			equal(t, node.await(t, "Release").Outcome, each.outcome)
			equal(t, failure, each.failure)
		})
	}
}

func TestScheduleWithdrawsAGrantWithoutARunAndKeepsAsking(t *testing.T) {
	node := newFakeNode(t)
	node.on("Acquire", grant, grantRun)
	client := connect(t, Config{}, node)
	ctx, stop := context.WithCancel(testContext(t))
	var retried error
	options := ScheduleOptions{Every: time.Hour, OnRetry: func(err error) { retried = err }}
	must(t, client.Schedule(ctx, "a", options, func(_ context.Context, _ *Lease, run Run) error {
		equal(t, run.Attempt, 2)
		stop()
		return nil
	}))
	fails(t, retried, codeNodeBehind, "ignored the schedule")
	equal(t, node.await(t, "Withdraw").RequestId, node.received("Acquire")[0].RequestId)
}

func TestScheduleRejectsInvalidArgumentsAndAClosedClient(t *testing.T) {
	client := connect(t, Config{}, newFakeNode(t))
	err := client.Schedule(testContext(t), "a", ScheduleOptions{Every: 60}, nil)
	fails(t, err, CodeInvalidOptions, "Every", "job must not be nil")
	client.Close()
	job := func(context.Context, *Lease, Run) error { return nil }
	is(t, client.Schedule(testContext(t), "a", ScheduleOptions{Every: time.Hour}, job), ErrClosed)
}

func TestAPlainLeaseReportsAFailure(t *testing.T) {
	node := newFakeNode(t)
	lease := connect(t, Config{}, node).mustAcquire(t, "a", Options{})
	lease.ReportFailure(errors.New("broken"))
	lease.ReportFailure(nil)
	must(t, lease.Release(testContext(t)))
	equal(t, node.await(t, "Release").Outcome, "WORK_OUTCOME_FAILED")
}
