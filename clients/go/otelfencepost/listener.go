// Package otelfencepost turns the events of a client into the spans and metrics of docs/guides/telemetry.md.
package otelfencepost

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"fencepost.invalid/fencepost"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"
)

// The SDK's default buckets suit milliseconds, not seconds.
var buckets = metric.WithExplicitBucketBoundaries(0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 3600)

type listener struct {
	tracer             trace.Tracer
	waits, holds       metric.Float64Histogram
	losses, rejections metric.Int64Counter
	// spans has the hold span of each lease that has not ended.
	spans sync.Map
}

// NewListener returns a listener for [fencepost.Config]. Several clients may share it.
func NewListener(tracers trace.TracerProvider, meters metric.MeterProvider) (fencepost.WorkListener, error) {
	if tracers == nil || meters == nil {
		return nil, errors.New("otelfencepost: a provider is nil: pass otel.GetTracerProvider() or otel.GetMeterProvider()")
	}
	l := &listener{tracer: tracers.Tracer("fencepost", trace.WithInstrumentationVersion(fencepost.Version))}
	meter := meters.Meter("fencepost", metric.WithInstrumentationVersion(fencepost.Version))
	var errs [4]error
	l.waits, errs[0] = meter.Float64Histogram("fencepost.client.wait.duration",
		metric.WithUnit("s"), metric.WithDescription("The duration of an acquire."), buckets)
	l.holds, errs[1] = meter.Float64Histogram("fencepost.client.hold.duration",
		metric.WithUnit("s"), metric.WithDescription("The time from a grant to its release or loss."), buckets)
	l.losses, errs[2] = meter.Int64Counter("fencepost.client.losses",
		metric.WithUnit("{lease}"), metric.WithDescription("The leases that were lost."))
	l.rejections, errs[3] = meter.Int64Counter("fencepost.client.fence.rejections",
		metric.WithUnit("{operation}"), metric.WithDescription("The operations that a fence rejected."))
	if err := errors.Join(errs[:]...); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *listener) OnEvent(ctx context.Context, event fencepost.Event) {
	switch event.Type {
	case fencepost.EventAcquired, fencepost.EventNotAcquired:
		now := time.Now()
		finish(ctx, l.start(ctx, "fencepost.acquire", event, now.Add(-event.Duration)), l.waits, event, now)
		if event.Lease != nil {
			l.spans.Store(event.Lease, l.start(ctx, "fencepost.hold", event, now))
		}
	case fencepost.EventReleased, fencepost.EventLost:
		if span, ok := l.spans.LoadAndDelete(event.Lease); ok {
			finish(ctx, span.(trace.Span), l.holds, event, time.Now())
		}
	case fencepost.EventRejected:
		l.rejections.Add(ctx, 1, metric.WithAttributes(reasonOf(event)))
	}
	if event.Type == fencepost.EventLost || event.Type == fencepost.EventLostBeforeRelease {
		l.losses.Add(ctx, 1, metric.WithAttributes(reasonOf(event)))
	}
}

func (l *listener) WorkContext(ctx context.Context, lease *fencepost.Lease) context.Context {
	if span, ok := l.spans.Load(lease); ok {
		return trace.ContextWithSpan(ctx, span.(trace.Span))
	}
	return ctx
}

func (l *listener) start(ctx context.Context, name string, event fencepost.Event, at time.Time) trace.Span {
	attributes := []attribute.KeyValue{attribute.String("fencepost.domain", event.Domain)}
	if event.Lease != nil {
		attributes = append(attributes, attribute.String("fencepost.token", strconv.FormatInt(event.Lease.Token, 10)))
	}
	_, span := l.tracer.Start(ctx, name, trace.WithTimestamp(at), trace.WithAttributes(attributes...))
	return span
}

func finish(ctx context.Context, span trace.Span, durations metric.Float64Histogram, event fencepost.Event, at time.Time) {
	// The methods of the work's error may panic, as those of a nil pointer do.
	defer span.End(trace.WithTimestamp(at))
	attributes := []attribute.KeyValue{attribute.String("fencepost.outcome", string(event.Type))}
	if event.Reason != "" {
		attributes = append(attributes, reasonOf(event))
	}
	if errorType, description := failureOf(event); errorType != "" {
		attributes = append(attributes, attribute.String("error.type", errorType))
		span.SetStatus(codes.Error, description)
	}
	durations.Record(ctx, event.Duration.Seconds(), metric.WithAttributes(attributes...))
	span.SetAttributes(attributes...)
	span.RecordError(event.Err, trace.WithTimestamp(at))
}

// failureOf returns the error.type and the status description. Both are empty unless the operation has failed.
func failureOf(event fencepost.Event) (errorType, description string) {
	call, isCallError := errors.AsType[*fencepost.Error](event.Err)
	switch {
	case event.Type == fencepost.EventLost:
		return event.Reason, "The lease was lost before its release."
	case event.Type == fencepost.EventNotAcquired && isCallError:
		return call.Code, event.Err.Error()
	case event.Err != nil:
		return typeOf(event.Err), event.Err.Error()
	case event.Reason == "error":
		return "_OTHER", ""
	}
	return "", ""
}

// typeOf skips the wrappers of [fmt.Errorf], which would give most errors the same type.
func typeOf(err error) string {
	name := fmt.Sprintf("%T", err)
	if cause := errors.Unwrap(err); cause != nil && name == "*fmt.wrapError" {
		return typeOf(cause)
	}
	return name
}

func reasonOf(event fencepost.Event) attribute.KeyValue {
	return attribute.String("fencepost.reason", event.Reason)
}
