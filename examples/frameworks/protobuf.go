package frameworks

import "google.golang.org/protobuf/proto"

type protoCodec[M proto.Message] struct{ like M }

func (protoCodec[M]) Append(dst []byte, m M) ([]byte, error) {
	return proto.MarshalOptions{}.MarshalAppend(dst, m)
}

func (c protoCodec[M]) Decode(b []byte) (M, error) {
	m := c.like.ProtoReflect().New().Interface().(M)
	return m, proto.Unmarshal(b, m)
}
