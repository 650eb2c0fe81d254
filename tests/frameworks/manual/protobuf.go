package manual

import "google.golang.org/protobuf/proto"

type protoCodec[M proto.Message] struct{}

func (protoCodec[M]) Append(dst []byte, m M) ([]byte, error) {
	return proto.MarshalOptions{}.MarshalAppend(dst, m)
}

func (protoCodec[M]) Decode(b []byte) (m M, err error) {
	m = m.ProtoReflect().New().Interface().(M)
	return m, proto.Unmarshal(b, m)
}
