package allfields

import (
	"encoding/binary"
	"math"
	"time"
)

// storedTime is written big-endian. The marshalers of time.Time refuse or change negative offsets that have seconds,
// as the zero time does in London or New York.
type storedTime struct {
	Seconds       int64 // since 1970
	Nanos, Offset int32 // the offset is in seconds, or is inUTC
}

const inUTC = math.MinInt32

func marshalTime(t *time.Time) ([]byte, error) {
	_, offset := t.Zone()
	if t.Location() == time.UTC {
		offset = inUTC
	}
	return binary.Append(nil, binary.BigEndian, storedTime{t.Unix(), int32(t.Nanosecond()), int32(offset)})
}

// unmarshalTime uses the local zone if that has the offset, as package time does.
func unmarshalTime(t *time.Time, b []byte) error {
	var stored storedTime
	_, err := binary.Decode(b, binary.BigEndian, &stored)
	*t = time.Unix(stored.Seconds, int64(stored.Nanos))
	_, localOffset := t.Zone()
	if stored.Offset == inUTC {
		*t = t.UTC()
	} else if int(stored.Offset) != localOffset {
		*t = t.In(time.FixedZone("", int(stored.Offset)))
	}
	return err
}
