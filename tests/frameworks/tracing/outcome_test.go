package tracing_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tracing"
)

// A span has error.type exactly if it has failed.
func TestErrorType(t *testing.T) {
	spans := tracetest.NewInMemoryExporter()
	o := tracing.New(trace.NewTracerProvider(trace.WithSyncer(spans)))
	for _, c := range []struct {
		err  error
		want string
	}{
		{nil, ""},
		{cluster.ErrNotFound, ""},
		{cluster.ErrChanged, ""},
		{cluster.ErrDeleted, ""},
		{fmt.Errorf("%w: %w", cluster.ErrUnavailable, context.Canceled), ""},
		{cluster.ErrMaybeDeleted, "maybe_deleted"},
		{fmt.Errorf("%w: %w", cluster.ErrNotFound, cluster.ErrUnavailable), "unavailable"},
		{fmt.Errorf("%w: %w", cluster.ErrUnavailable, context.DeadlineExceeded), "timeout"},
		{cluster.ErrOverloaded, "overloaded"},
		{cluster.ErrClosed, "closed"},
		{cluster.ErrTooLarge, "too_large"},
		{cluster.ErrTooManyCaches, "too_many_caches"},
		{&cluster.PartialError{Members: []string{"n2"}}, "unconfirmed"},
		{errors.New("no row for " + secret), "_OTHER"},
	} {
		spans.Reset()
		_, end := o.Begin(t.Context(), &cluster.Step{Kind: cluster.StepCall, Name: "get"})
		end(c.err)
		span := spans.GetSpans()[0]
		attributes := attribute.NewSet(span.Attributes...)
		got, has := attributes.Value("error.type")
		if failed := span.Status.Code == codes.Error; got.AsString() != c.want || has != (c.want != "") || failed != has {
			t.Errorf("%v: error.type is %q and the status %v, want %q", c.err, got.AsString(), span.Status.Code, c.want)
		}
	}
}
