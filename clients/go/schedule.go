package fencepost

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"slices"
	"time"

	pb "fencepost.invalid/fencepost/internal/generated"
	"fencepost.invalid/fencepost/internal/times"
)

// ScheduleOptions configures [Client.Schedule]. Set either Cron and TimeZone, or Every.
type ScheduleOptions struct {
	// Cron is a cron expression with five fields, or with six if the first is the seconds. "@daily" and the like work too.
	Cron string
	// TimeZone is the IANA time zone of Cron, such as "Europe/Berlin" or "UTC".
	TimeZone string
	// Every is an interval from 100 ms to 49 days. Runs are due at its multiples, counted from the Unix epoch.
	Every time.Duration
	// LatestOnly does only the latest of several missed runs. Without it, all of them follow in order.
	LatestOnly bool
	// OnError is called with each error of the job, in the caller's goroutine. The cluster grants the run again. Without
	// it, the client logs a warning with package slog.
	OnError func(err error, run Run)

	// TTL is the [Options.TTL] of each run's lease. After a crash, the run is repeated after about this time.
	TTL time.Duration
	// CoolDown is the [Options.CoolDown] of each run's lease.
	CoolDown time.Duration
	// CrashGrace is the [Options.CrashGrace] of each run's lease.
	CrashGrace time.Duration
	// ProgressTimeout is the [Options.ProgressTimeout] of each run's lease.
	ProgressTimeout time.Duration
	// Metadata is the [Options.Metadata] of each run's lease.
	Metadata map[string]string
	// OnRetry works like [Options.OnRetry]. It also gets each loss of a lease.
	OnRetry func(error)
}

// Run is one attempt at a run of a schedule.
type Run struct {
	// DueAt is when the run was due, in UTC. It is the same in every attempt, so use it as a unique key, and in place of
	// the clock.
	DueAt time.Time
	// Attempt is the number of this attempt, from 1.
	Attempt int
}

const (
	minInterval = 100 * time.Millisecond
	maxInterval = math.MaxUint32 * time.Millisecond
)

var errReleasedByJob = errors.New("fencepost: the job has released its own lease: leave the release to Schedule")

// Schedule calls job whenever a run of the schedule is due, in one of the processes that make this call. A run counts as
// done when job returns nil. After an error, a crash or a lost lease, the cluster grants the same run again, so job must
// be safe to repeat for one [Run.DueAt]. Missed runs follow in order, and runs never overlap. A previous attempt in a
// paused process may still be running, and only a guard stops its writes. See docs/guides/schedules.md.
//
// The context of job has the values of ctx, but ends only with the lease. Schedule does not recover a panic.
//
// Schedule returns nil after ctx has ended or the client is closed, once a running job has returned and its lease is
// released. It returns [ErrClosed] if the client was closed before the call. Otherwise it returns an error that no retry
// can overcome, such as an [Error] with the code "INVALID_REQUEST" for a cron expression that can never be due.
func (c *Client) Schedule(
	ctx context.Context, domain string, options ScheduleOptions, job func(ctx context.Context, lease *Lease, run Run) error,
) error {
	problems := options.problems(domain)
	if job == nil {
		problems = append(problems, "job must not be nil")
	}
	if err := invalid("Schedule", problems...); err != nil {
		return err
	}
	waiting, finish, err := c.beginSchedule(ctx)
	if err != nil {
		return err
	}
	defer finish()
	for waiting.Err() == nil {
		lease, err := c.campaign(waiting, domain, options.leaseOptions(), options.spec())
		if err == nil {
			options.attempt(context.WithoutCancel(ctx), lease, job)
		} else if waiting.Err() == nil {
			return err
		}
	}
	return nil
}

// attempt calls job and releases its lease.
func (o ScheduleOptions) attempt(ctx context.Context, lease *Lease, job func(context.Context, *Lease, Run) error) {
	run := Run{DueAt: time.UnixMilli(lease.run.DueAtUnixMs).UTC(), Attempt: int(lease.run.Attempt)}
	var failure error
	interruption, _ := runAndRelease(lease.workContext(ctx), []*Lease{lease}, func(ctx context.Context) error {
		err := job(ctx, lease, run)
		switch end := lease.Err(); {
		case isFailure(ctx, err), err != nil && end == nil:
			// Under a held lease, only a listener can have ended the context.
			failure = err
		case end == ErrReleased:
			failure = errReleasedByJob
		case end == nil:
			// A job whose lease has ended may have returned early, so only this case is a success.
			lease.runSucceeded.Store(true)
		}
		return err
	})
	if errors.Is(interruption, ErrLost) && o.OnRetry != nil {
		o.OnRetry(interruption)
	}
	if failure != nil && o.OnError != nil {
		o.OnError(failure, run)
	} else if failure != nil {
		slog.Warn("fencepost: the job has failed, and its run will be repeated",
			"domain", lease.ref.Domain, "dueAt", run.DueAt, "attempt", run.Attempt, "error", failure)
	}
}

// problems leaves the expression, the time zone and their combination with an interval to the cluster.
func (o ScheduleOptions) problems(domain string) []string {
	return slices.Concat(o.leaseOptions().problems(domain), rangeProblems("Every", o.Every, minInterval, maxInterval),
		textProblems("Cron", o.Cron), textProblems("TimeZone", o.TimeZone))
}

func (o ScheduleOptions) leaseOptions() Options {
	return Options{
		TTL:             o.TTL,
		CoolDown:        o.CoolDown,
		CrashGrace:      o.CrashGrace,
		ProgressTimeout: o.ProgressTimeout,
		Metadata:        o.Metadata,
		OnRetry:         o.OnRetry,
	}
}

func (o ScheduleOptions) spec() *pb.ScheduleSpec {
	return &pb.ScheduleSpec{Cron: o.Cron, TimeZone: o.TimeZone, EveryMs: toMillis(o.Every), LatestOnly: o.LatestOnly}
}

// beginSchedule registers a call of Schedule, which Close waits for. The result ends with ctx, or when Close starts.
func (c *Client) beginSchedule(ctx context.Context) (waiting context.Context, finish func(), err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.scheduling.Err() != nil {
		return nil, nil, ErrClosed
	}
	c.schedules.Add(1)
	waiting, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.scheduling, cancel)
	return waiting, func() {
		stop()
		cancel()
		c.schedules.Done()
	}, nil
}

// endSchedules ends all waits for a run, and waits for the running jobs. They may still use the client.
func (c *Client) endSchedules() {
	c.mu.Lock()
	c.stopScheduling()
	c.mu.Unlock()
	running, ended := context.WithCancel(context.Background())
	go func() {
		c.schedules.Wait()
		ended()
	}()
	sleep(running, times.CloseJob)
}
