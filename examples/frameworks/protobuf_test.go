package frameworks

import (
	"context"
	"strings"
	"testing"

	opaque "google.golang.org/protobuf/cmd/protoc-gen-go/testdata/nameclash/test_name_clash_opaque"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

func TestProtobuf(t *testing.T) {
	node, message := clustertest.Start(t, 1)[0], new(opaque.M1)
	message.SetFoo(7)
	dynamic := dynamicpb.NewMessage(message.ProtoReflect().Descriptor())
	proto.Merge(dynamic, message)
	type page struct {
		Items   []*opaque.M1
		Dynamic *dynamicpb.Message
	}
	pages, err := cluster.NewCache(node, "pages", cluster.Options[page]{Codec: cluster.JSON[page]()})
	must(t, err)
	for field, p := range map[string]page{"Items[]": {Items: []*opaque.M1{message}}, "Dynamic": {Dynamic: dynamic}} {
		if err := pages.Set(t.Context(), "k", p); err == nil || !strings.Contains(err.Error(), "field "+field) {
			t.Errorf("error %v, want one that names %s", err, field)
		}
	}

	messages, err := cluster.NewCache(node, "messages", cluster.Options[*opaque.M1]{Codec: protoCodec[*opaque.M1]{}})
	must(t, err)
	for _, want := range []*opaque.M1{message, {}} {
		must(t, messages.Set(t.Context(), "k", want))
		if got, err := messages.Get(t.Context(), "k"); err != nil || !proto.Equal(got, want) {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}
}

func TestDynamicProtobuf(t *testing.T) {
	node, message := clustertest.Start(t, 1)[0], new(opaque.M1)
	message.SetFoo(7)
	descriptor := message.ProtoReflect().Descriptor()
	want := dynamicpb.NewMessage(descriptor)
	proto.Merge(want, message)
	codec := protoCodec[*dynamicpb.Message]{dynamicpb.NewMessage(descriptor)}
	messages, err := cluster.NewCache(node, "messages", cluster.Options[*dynamicpb.Message]{Codec: codec})
	must(t, err)
	must(t, messages.Set(t.Context(), "k", want))
	if got, err := messages.Get(t.Context(), "k"); err != nil || !proto.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestAllFieldsNamesTheCureForAOneof(t *testing.T) {
	want := structpb.NewNumberValue(7)
	if _, err := cluster.AllFields[*structpb.Value]().Append(nil, want); err == nil || !strings.Contains(err.Error(), "guide.md#protobuf") {
		t.Errorf("error %v, want one that names the guide's codec", err)
	}
	var codec protoCodec[*structpb.Value]
	encoded, err := codec.Append(nil, want)
	must(t, err)
	if got, err := codec.Decode(encoded); err != nil || !proto.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestLoadingCacheNeedsTheCodecForAnOpaqueMessage(t *testing.T) {
	node, want := clustertest.Start(t, 1)[0], new(opaque.M1)
	want.SetFoo(7)
	o := cluster.Options[*opaque.M1]{Load: func(context.Context, string) (*opaque.M1, error) { return want, nil }}
	if _, err := cluster.NewLoadingCache(node, "messages", o); err == nil || !strings.Contains(err.Error(), "guide.md#protobuf") {
		t.Errorf("error %v, want one that names the guide's codec", err)
	}
	o.Codec = protoCodec[*opaque.M1]{}
	messages, err := cluster.NewLoadingCache(node, "messages", o)
	must(t, err)
	if got, err := messages.Get(t.Context(), "k"); err != nil || !proto.Equal(got, want) || messages.Stats().NotStored > 0 {
		t.Errorf("got %v, %v, want %v from the cache", got, err, want)
	}
}
