package allfields

import (
	"encoding/binary"
	"math"
	"reflect"
	"time"
)

// timeSize is the length of an encoded time: 8 bytes of Unix seconds, 4 of nanoseconds, and 4 of the zone's offset in seconds or
// inUTC, all big-endian. time.Time's own marshalers are not used, because they refuse or change negative offsets that have
// seconds, which the zero time has in London or New York.
const timeSize = 16

const inUTC = math.MinInt32

func marshalTime(t *time.Time) ([]byte, error) {
	_, offset := t.Zone()
	if t.Location() == time.UTC {
		offset = inUTC
	}
	b := make([]byte, timeSize)
	binary.BigEndian.PutUint64(b, uint64(t.Unix()))
	binary.BigEndian.PutUint32(b[8:], uint32(t.Nanosecond()))
	binary.BigEndian.PutUint32(b[12:], uint32(offset))
	return b, nil
}

// unmarshalTime decodes what marshalTime has written. Like package time, it uses the local zone if that has the stored offset.
func unmarshalTime(t *time.Time, b []byte) error {
	if len(b) != timeSize {
		return errOtherType
	}
	*t = time.Unix(int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint32(b[8:])))
	offset := int(int32(binary.BigEndian.Uint32(b[12:])))
	if offset == inUTC {
		*t = t.UTC()
	} else if _, localOffset := t.Zone(); offset != localOffset {
		*t = t.In(time.FixedZone("", offset))
	}
	return nil
}

// timeAt converts a pointer to a type that is defined from time.Time into a *time.Time.
func timeAt(pointer reflect.Value) *time.Time { return (*time.Time)(pointer.UnsafePointer()) }
