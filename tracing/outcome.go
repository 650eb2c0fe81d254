package tracing

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/peercache/peercache/cluster"
)

// outcomes say how a step ended, in words that are the same for all keys. The first match
// counts: a miss below the fence is an ErrUnavailable too, and ErrMaybeDeleted is an ErrDeleted.
var outcomes = []struct {
	err       error
	name      string
	errorType string // empty: the step has not failed
}{
	{context.Canceled, "canceled", ""},
	{cluster.ErrOverloaded, "overloaded", "overloaded"},
	{context.DeadlineExceeded, "timeout", "timeout"},
	{cluster.ErrUnavailable, "unavailable", "unavailable"},
	{cluster.ErrClosed, "closed", "closed"},
	{cluster.ErrTooLarge, "failed", "too_large"},
	{cluster.ErrFull, "failed", "full"},
	{cluster.ErrTooManyCaches, "failed", "too_many_caches"},
	{cluster.ErrMaybeDeleted, "maybe deleted", "maybe_deleted"},
	{cluster.ErrNotFound, "not found", ""},
	{cluster.ErrChanged, "changed", ""},
	{cluster.ErrDeleted, "deleted", ""},
}

// note adds to a span how its step ended.
func note(span trace.Span, err error) {
	if err == nil {
		return
	}
	name, errorType := "failed", "_OTHER" // the fallback of OpenTelemetry's conventions
	var partial *cluster.PartialError
	if errors.As(err, &partial) {
		name, errorType = "not confirmed by all", "unconfirmed"
		span.SetAttributes(attribute.StringSlice("peercache.unconfirmed", partial.Members))
	} else {
		for _, o := range outcomes {
			if errors.Is(err, o.err) {
				name, errorType = o.name, o.errorType
				break
			}
		}
	}
	span.SetAttributes(attribute.String("peercache.outcome", name))
	if errorType != "" {
		span.SetAttributes(attribute.String("error.type", errorType))
		span.SetStatus(codes.Error, name)
	}
}
