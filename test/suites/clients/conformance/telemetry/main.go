// This program runs the steps of telemetry.process.test.ts.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"fencepost.invalid/fencepost"
	"fencepost.invalid/fencepost/otelfencepost"
	"fencepost.invalid/fencepost/redisfence"
	"fencepost.invalid/fencepost/sqlfence"
	_ "github.com/lib/pq"
	"github.com/redis/go-redis/v9"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
)

type object = map[string]any

var (
	prefix = os.Getenv("PREFIX")
	long   = fencepost.Options{TTL: time.Hour}
	short  = fencepost.Options{TTL: 9 * time.Second}

	exporter       = tracetest.NewInMemoryExporter()
	reader         = metric.NewManualReader()
	tracerProvider = trace.NewTracerProvider(trace.WithSyncer(exporter))
	meterProvider  = metric.NewMeterProvider(metric.WithReader(reader))
	tracer         = tracerProvider.Tracer("test")
)

func main() {
	ctx, caller := tracer.Start(context.Background(), "caller")
	bad := make(badListener)
	other := must(fencepost.NewClient(fencepost.Config{Listener: bad}))
	expect(nil, other.WithLease(ctx, prefix+"bad", long, work("despite")))
	kept := must(other.Acquire(ctx, prefix+"bad", short))
	beyond := time.Now().Add(short.TTL)

	steps(ctx, must(connect()))

	for time.Now().Add(kept.Remaining()).Before(beyond) && kept.Err() == nil {
		time.Sleep(20 * time.Millisecond)
	}
	expect(nil, kept.Err())
	close(bad)
	other.Close()
	caller.End()
	expect(nil, json.NewEncoder(os.Stdout).Encode(object{"spans": spans(), "points": points()}))
}

func connect() (*fencepost.Client, error) {
	listener, err := otelfencepost.NewListener(tracerProvider, meterProvider)
	if err != nil {
		return nil, err
	}
	return fencepost.NewClient(fencepost.Config{Listener: listener})
}

func steps(ctx context.Context, client *fencepost.Client) {
	defer client.Close()
	late := must(client.Acquire(ctx, prefix+"late", long))
	lost := must(client.Acquire(ctx, prefix+"lost", short))
	expect(nil, client.WithLease(ctx, prefix+"scoped", long, work("work")))
	expect(nil, client.WithLeases(ctx, []string{prefix + "first", prefix + "second"}, long,
		func(ctx context.Context, _ []*fencepost.Lease) error { return work("work")(ctx, nil) }))
	expect(nil, client.Elect(ctx, prefix+"elect", long, work("work")))
	member, leave := context.WithCancel(ctx)
	defer leave()
	_ = client.Group(member, prefix+"group", fencepost.GroupOptions{Shards: 1}, func(ctx context.Context, _ int, _ *fencepost.Lease) error {
		defer leave()
		return work("work")(ctx, nil)
	})

	failures(ctx, client)

	stale := must(client.Acquire(ctx, prefix+"fenced", long))
	expect(nil, stale.Release(ctx))
	current := must(client.Acquire(ctx, prefix+"fenced", long))
	cache := must(redisfence.GoRedis(redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + os.Getenv("REDIS_PORT"), MaxRetries: -1})))
	must(cache.Fenced(ctx, current))
	_, err := cache.Fenced(ctx, stale)
	expect(redisfence.ErrStale, err)
	database := sqlfence.Postgres(must(sql.Open("postgres", os.Getenv("DATABASE_URL"))))
	nothing := func(context.Context, *sql.Tx) error { return nil }
	expect(nil, database.Fenced(ctx, current, nothing))
	expect(sqlfence.ErrStale, database.Fenced(ctx, stale, nothing))
	expect(sqlfence.ErrStale, database.Fenced(ctx, stale, nothing))

	_, err = client.Acquire(ctx, prefix+"fenced", long)
	expect(fencepost.ErrNotGranted, err)
	waiting, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	_, err = client.Acquire(waiting, prefix+"fenced", fencepost.Options{Wait: time.Hour})
	expect(context.DeadlineExceeded, err)

	<-lost.Context().Done()
	expect(fencepost.ErrLost, lost.Release(ctx))
	expect(fencepost.ErrLost, late.Release(ctx))
}

type stockError struct{}

func (stockError) Error() string { return "no stock" }

func failures(ctx context.Context, client *fencepost.Client) {
	failure := fmt.Errorf("%w", stockError{})
	fail := func(context.Context, *fencepost.Lease) error { return failure }
	expect(failure, client.WithLease(ctx, prefix+"failed/scoped", long, fail))
	expect(failure, client.WithLeases(ctx, []string{prefix + "failed/first", prefix + "failed/second"}, long,
		func(context.Context, []*fencepost.Lease) error { return failure }))
	expect(failure, client.Elect(ctx, prefix+"failed/elect", long, fail))
	caller, cancel := context.WithCancel(ctx)
	obey := func(ctx context.Context, _ *fencepost.Lease) error {
		cancel()
		<-ctx.Done()
		return ctx.Err()
	}
	one := fencepost.GroupOptions{Shards: 1}
	_ = client.Group(caller, prefix+"group/failed", one, func(ctx context.Context, _ int, lease *fencepost.Lease) error {
		expect(context.Canceled, obey(ctx, lease))
		return failure
	})

	caller, cancel = context.WithCancel(ctx)
	expect(context.Canceled, client.WithLease(caller, prefix+"cancelled", long, obey))
	caller, cancel = context.WithCancel(ctx)
	defer cancel()
	runs := 0
	_ = client.Group(caller, prefix+"group/recovered", one, func(ctx context.Context, _ int, lease *fencepost.Lease) error {
		if runs++; runs == 1 {
			return failure
		}
		return obey(ctx, lease)
	})

	cutOff := must(fencepost.NewClient(fencepost.Config{
		Endpoints: []string{os.Getenv("BROKEN_ENDPOINT")}, CallTimeout: 100 * time.Millisecond,
		Listener: must(otelfencepost.NewListener(tracerProvider, meterProvider)),
	}))
	defer cutOff.Close()
	_, _ = cutOff.Acquire(ctx, prefix+"unreachable", long)
}

func work(name string) func(context.Context, *fencepost.Lease) error {
	return func(ctx context.Context, _ *fencepost.Lease) error {
		_, span := tracer.Start(ctx, name)
		span.End()
		return nil
	}
}

type badListener chan struct{}

func (unblock badListener) OnEvent(_ context.Context, event fencepost.Event) {
	if event.Type == fencepost.EventReleased {
		<-unblock
	}
	panic("broken")
}

func (badListener) WorkContext(context.Context, *fencepost.Lease) context.Context { panic("broken") }

func spans() (all []object) {
	for _, span := range exporter.GetSpans() {
		events := []object{}
		for _, event := range span.Events {
			events = append(events, plain(event.Attributes))
		}
		all = append(all, object{
			"version": span.InstrumentationScope.Version, "description": span.Status.Description, "events": events,
			"name": span.Name, "scope": span.InstrumentationScope.Name, "id": span.SpanContext.SpanID(), "parent": span.Parent.SpanID(),
			"attributes": plain(span.Attributes), "failed": span.Status.Code == codes.Error, "seconds": span.EndTime.Sub(span.StartTime).Seconds(),
		})
	}
	return all
}

func points() (all []object) {
	var data metricdata.ResourceMetrics
	expect(nil, reader.Collect(context.Background(), &data))
	for _, each := range data.ScopeMetrics[0].Metrics {
		add := func(attributes attribute.Set, point object) {
			point["name"], point["unit"], point["description"] = each.Name, each.Unit, each.Description
			point["version"] = data.ScopeMetrics[0].Scope.Version
			point["attributes"] = plain(attributes.ToSlice())
			all = append(all, point)
		}
		switch values := each.Data.(type) {
		case metricdata.Sum[int64]:
			for _, point := range values.DataPoints {
				add(point.Attributes, object{"count": point.Value})
			}
		case metricdata.Histogram[float64]:
			for _, point := range values.DataPoints {
				add(point.Attributes, object{"count": point.Count, "sum": point.Sum, "bounds": point.Bounds})
			}
		}
	}
	return all
}

func plain(attributes []attribute.KeyValue) object {
	result := object{}
	for _, each := range attributes {
		result[string(each.Key)] = each.Value.AsInterface()
	}
	return result
}

func must[T any](value T, err error) T {
	expect(nil, err)
	return value
}

func expect(want, got error) {
	if !errors.Is(got, want) {
		panic(fmt.Sprintf("expected the error %v, found %v", want, got))
	}
}
