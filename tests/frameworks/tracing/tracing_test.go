package tracing_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	api "go.opentelemetry.io/otel/trace"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tracing"
)

const secret = "pass-word"

// traced starts two nodes with spans in memory. It returns a cache on the first one, and a key
// that the second one owns.
func traced(t testing.TB, sampler trace.Sampler) (*tracetest.InMemoryExporter, *trace.TracerProvider, *cluster.Cache[string], string) {
	t.Helper()
	spans := tracetest.NewInMemoryExporter()
	provider := trace.NewTracerProvider(trace.WithSyncer(spans), trace.WithSampler(sampler))
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Observer = tracing.New(provider) })
	c, err := cluster.NewCache(nodes[0], "users", cluster.Options[string]{})
	if err != nil {
		t.Fatal(err)
	}
	if got := spans.GetSpans(); len(got) > 0 {
		t.Errorf("the start has %d spans", len(got))
	}
	for i := 0; ; i++ {
		if key := fmt.Sprint(secret, i); nodes[0].Where("users", key).Owner == "n2" {
			return spans, provider, c, key
		}
	}
}

// after returns the spans when there are as many. The last ones may end after the call.
func after(t testing.TB, spans *tracetest.InMemoryExporter, count int) tracetest.SpanStubs {
	t.Helper()
	for range 1000 {
		if len(spans.GetSpans()) >= count {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	return spans.GetSpans()
}

// One trace has what a call does on both nodes. Time is virtual, because a reader loads without an owner that is slow.
func TestOneTraceOverNodes(t *testing.T) { harness.Virtual(t, testOneTraceOverNodes) }

func testOneTraceOverNodes(t *harness.Bubble) {
	spans, provider, c, key := traced(t, trace.AlwaysSample())
	ctx, root := provider.Tracer("application").Start(context.Background(), "request")
	if _, err := c.GetOrLoad(ctx, key, func(ctx context.Context) (string, error) {
		_, query := provider.Tracer("application").Start(ctx, "query")
		query.End()
		return secret, nil
	}); err != nil {
		t.Fatal(err)
	}
	root.End()

	list := after(t, spans, 8)
	byID := make(map[api.SpanID]string)
	for _, s := range list {
		if s.SpanContext.TraceID() != root.SpanContext().TraceID() {
			t.Errorf("%s has another trace", s.Name)
		}
		byID[s.SpanContext.SpanID()] = s.SpanKind.String() + " " + s.Name
		if strings.Contains(fmt.Sprintf("%+v", s), secret) {
			t.Errorf("%s tells the key or the value: %+v", s.Name, s)
		}
	}
	var got []string
	for _, s := range list {
		got = append(got, byID[s.SpanContext.SpanID()]+" in "+byID[s.Parent.SpanID()])
	}
	slices.Sort(got)
	want := []string{
		"client peercache get in internal peercache get",
		"client peercache loaded in internal peercache load",
		"internal peercache get in internal request",
		"internal peercache load in internal peercache get",
		"internal query in internal peercache load",
		"internal request in ",
		"server peercache get in client peercache get",
		"server peercache loaded in client peercache loaded",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the spans are\n%s\nnot\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}

	// From now on there is a near copy.
	if _, err := c.Get(ctx, key); err != nil {
		t.Fatal(err)
	}
	spans.Reset()
	if _, err := c.Get(ctx, key); err != nil {
		t.Fatal(err)
	}
	if got := spans.GetSpans(); len(got) > 0 {
		t.Errorf("a hit in local memory has %d spans", len(got))
	}
}

// An error of a loader may name the key. Spans do not have its text.
func TestErrorsTellNoKey(t *testing.T) { harness.Virtual(t, testErrorsTellNoKey) }

func testErrorsTellNoKey(t *harness.Bubble) {
	spans, _, c, key := traced(t, trace.AlwaysSample())
	_, err := c.GetOrLoad(context.Background(), key, func(context.Context) (string, error) {
		return "", errors.New("no row for " + key)
	})
	if err == nil {
		t.Fatal("no error")
	}
	failed := 0
	for _, s := range after(t, spans, 6) {
		if strings.Contains(fmt.Sprintf("%+v", s), secret) {
			t.Errorf("%s tells the key: %+v", s.Name, s)
		}
		if s.Status.Code == codes.Error {
			failed++
		}
	}
	if failed != 2 { // the get and the load
		t.Errorf("%d spans have failed", failed)
	}
}

func TestUntracedCalls(t *testing.T) {
	spans, _, c, key := traced(t, trace.NeverSample())
	if err := c.Set(context.Background(), key, "v"); err != nil {
		t.Fatal(err)
	}
	if got := spans.GetSpans(); len(got) > 0 {
		t.Errorf("%d spans", len(got))
	}
}

// Another node may send anything as a trace.
func TestInvalidTraces(t *testing.T) {
	o := tracing.New(trace.NewTracerProvider())
	valid := "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	for sent, want := range map[string]bool{
		"": false, "x": false, valid[1:]: false, valid: true, valid + " a=b": true, valid + " =": true,
		"00-00000000000000000000000000000000-b7ad6b7169203331-01": false,
	} {
		_, end := o.Begin(context.Background(), &cluster.Step{Kind: cluster.StepServe, Name: "get", Trace: sent})
		if (end != nil) != want {
			t.Errorf("%q begins a span: %v", sent, end != nil)
		}
	}
}
