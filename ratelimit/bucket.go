package ratelimit

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
)

// If the cache has no room for a key's own entry, the key's log goes into a bucket, which many keys share. A bucket is a
// list of records, each with a key's mark (a prefix of its hash) and one group of calls. No record is dropped early.
//
// A key that later gets its own entry starts an empty log. Carrying the old log over would cost each new key one more read.

const (
	buckets         = 4096 // the number of overflow buckets of each limiter
	burstsPerWindow = 64   // a call's end is rounded up to this fraction of the window, so a burst takes one record
	markSize        = 4
	recordSize      = markSize + groupSize
	// maxBucket is the largest size of a bucket in bytes, which bounds the cost of a call. All buckets of a limiter then
	// take at most 26 MB, which leaves room for other limiters on a node with the default memory.
	maxBucket = 384 * recordSize
)

var errBucketFull = fmt.Errorf("%w, and the key's bucket is full too", cluster.ErrFull)

// admitInBucket is like admit for a key whose log is in the shared bucket e. mark is the hash prefix that identifies the
// key's records there.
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

// splitBucket separates a bucket into the log of the key with this mark, and the unexpired records of all other keys.
// It adjusts the times in those other records to the bucket's new expiry, expires.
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
