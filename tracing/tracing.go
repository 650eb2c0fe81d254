// Package tracing makes OpenTelemetry spans of the calls of a node:
//
//	node, err := cluster.Start(ctx, cluster.Config{
//		Observer: tracing.New(otel.GetTracerProvider()),
//	})
//
// A call that the node's own memory answers has no span. Any other has one, and so has each request
// that it sends to another node, the work of that node, and the run of a loader. All are in the trace
// of the caller's context, if all nodes have an Observer. In a local cache and with NewLoadingCache, a loader has
// a span only if LoadContext copies the caller's.
//
// Spans have the attributes peercache.cache and peercache.peer. After an error they also have peercache.outcome, and
// peercache.unconfirmed lists the members of a [cluster.PartialError]. Spans never have a key or a value, nor the
// text of an error, which may have one.
//
// A failed span has the status Error, and its error.type is timeout, unavailable, overloaded, closed, too_large, full,
// too_many_caches, maybe_deleted, unconfirmed (a PartialError) or _OTHER. A plain miss, ErrChanged, ErrDeleted for a
// known deletion, and a canceled call are not failures.
package tracing

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/peercache/peercache/cluster"
)

type observer struct{ tracer trace.Tracer }

// New returns an Observer for cluster.Config. The provider's sampler decides which calls have
// spans. The others cost their nodes next to nothing.
func New(provider trace.TracerProvider) cluster.Observer {
	return observer{provider.Tracer("github.com/peercache/peercache/tracing")}
}

// kinds says which kind of span each step has. Tools draw the way of a request from a client span to
// a server span.
var kinds = map[cluster.StepKind]trace.SpanKind{
	cluster.StepCall: trace.SpanKindInternal, cluster.StepLoad: trace.SpanKindInternal,
	cluster.StepRequest: trace.SpanKindClient, cluster.StepServe: trace.SpanKindServer,
}

// Begin implements cluster.Observer.
func (o observer) Begin(ctx context.Context, s *cluster.Step) (context.Context, func(error)) {
	if s.Kind == cluster.StepServe {
		ctx = extract(ctx, s.Trace)
	}
	if s.Kind != cluster.StepCall && !trace.SpanContextFromContext(ctx).IsSampled() {
		return ctx, nil // it belongs to no call, or to one that is not traced
	}
	ctx, span := o.tracer.Start(ctx, "peercache "+s.Name, trace.WithSpanKind(kinds[s.Kind]))
	if !span.IsRecording() {
		return ctx, nil
	}
	if s.Cache != "" {
		span.SetAttributes(attribute.String("peercache.cache", strings.ToValidUTF8(s.Cache, "\uFFFD")))
	}
	if s.Peer != "" {
		span.SetAttributes(attribute.String("peercache.peer", s.Peer))
	}
	if s.Kind == cluster.StepRequest {
		s.Trace = inject(ctx)
	}
	return ctx, func(err error) {
		note(span, err)
		span.End()
	}
}

// A request carries the two headers of W3C Trace Context, with a space between them.
const parent, state = "traceparent", "tracestate"

func inject(ctx context.Context) string {
	headers := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, headers)
	if all := headers[parent] + " " + headers[state]; len(all) <= cluster.MaxTrace {
		return all
	}
	return headers[parent]
}

// extract checks what another node has sent. If it is no trace, ctx stays as it is.
func extract(ctx context.Context, sent string) context.Context {
	headers := propagation.MapCarrier{}
	headers[parent], headers[state], _ = strings.Cut(sent, " ")
	return propagation.TraceContext{}.Extract(ctx, headers)
}
