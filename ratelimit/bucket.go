package ratelimit

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
)

// A key that finds no room for an entry keeps its log in a bucket, which many keys share. A bucket is a list of records,
// each with a key's mark and one of its groups. No call is dropped before its end.
//
// A key that gets an entry later begins a new log there. To carry the old one over, each new key would need one more read.

const (
	buckets         = 4096 // of each limiter
	burstsPerWindow = 64   // calls end on a grid of so many steps, so that a burst takes one record
	markSize        = 4
	recordSize      = markSize + groupSize
	// maxBucket bounds the cost of a call. It keeps a limiter to 26 MB, which leaves room for others on a default node.
	maxBucket = 384 * recordSize
)

var errBucketFull = fmt.Errorf("%w, and the key's bucket is full too", cluster.ErrFull)

// admitInBucket is admit for the key with that mark.
func (d demand) admitInBucket(e *cluster.Entry[[]byte], mark []byte, now time.Time) (verdict, error) {
	if e.Found && (e.Expires.IsZero() || len(e.Value)%recordSize != 0) {
		return verdict{}, errNoLog
	}
	expires := d.expiry(e, now)
	log, bucket := splitBucket(e, mark, now, expires)
	beforeExpiry := expires.Sub(now.Add(d.per)).Truncate(d.per / burstsPerWindow)
	groups, v := d.decide(decodeLog(log, e.Expires, now), expires.Add(-beforeExpiry))
	if !v.changed {
		return v, nil
	}
	for _, g := range groups {
		bucket = append(bucket, mark...)
		bucket = binary.BigEndian.AppendUint64(bucket, uint64(expires.Sub(g.ends)))
		bucket = binary.BigEndian.AppendUint32(bucket, uint32(g.calls))
	}
	if len(bucket) > maxBucket {
		return verdict{}, errBucketFull
	}
	*e = cluster.Entry[[]byte]{Value: bucket, Found: true, Expires: expires}
	return v, nil
}

// splitBucket returns the log of one key, and the other keys' records that have not ended, for a bucket with a new expiry.
func splitBucket(e *cluster.Entry[[]byte], mark []byte, now, expires time.Time) (log, others []byte) {
	left, moved := e.Expires.Sub(now), expires.Sub(e.Expires)
	others = make([]byte, 0, len(e.Value)+recordSize)
	for record := range slices.Chunk(e.Value, recordSize) {
		beforeExpiry := time.Duration(binary.BigEndian.Uint64(record[markSize:]))
		if bytes.HasPrefix(record, mark) {
			log = append(log, record[markSize:]...)
		} else if beforeExpiry < left {
			others = append(others, record...)
			binary.BigEndian.PutUint64(others[len(others)-groupSize:], uint64(beforeExpiry+moved))
		}
	}
	return log, others
}
