package harness

import (
	"errors"

	"github.com/peercache/peercache/cluster"
)

// The register accepts every miss, because a cache may forget. So it does not see a read that goes back behind
// another read's miss. Where nothing was evicted or lost, Revivals finds that.

// Revival is a hit on a value that an earlier read had found deleted.
type Revival struct {
	Key string
	In  Span // from the value's Set until the hit has ended
}

// Revivals returns the values that came back after a read had missed them during a Delete. Only calls within
// one of the periods count.
func (c *CallLog) Revivals(periods []Span) (list []Revival) {
	for _, key := range c.Keys() {
		records := c.On(key)
		for _, in := range periods {
			for i := range records {
				if hit := revivalOf(&records[i], records, in); hit != nil {
					list = append(list, Revival{key, Span{records[i].Call, hit.Ret + 1}})
				}
			}
		}
	}
	return list
}

// revivalOf returns a hit on the value of set that began after such a miss had ended, or nil. The records are in
// the order of their calls.
func revivalOf(set *CallRecord, records []CallRecord, in Span) *CallRecord {
	period := Operations{In: in}
	if set.Kind != CallSet || set.expires || !period.Within(set) {
		return nil
	}
	finds := func(d *CallRecord, value string) bool {
		return d.Kind == CallGet && d.Call > set.Ret && d.Value == value && period.Within(d)
	}
	var lastHit *CallRecord
	for i := range records {
		if finds(&records[i], set.Value) {
			lastHit = &records[i]
		}
	}
	if lastHit == nil {
		return nil
	}
	for i := range records {
		if d := &records[i]; finds(d, "") && d.Ret < lastHit.Call && seesDelete(d, set, records) {
			return lastHit
		}
	}
	return nil
}

// seesDelete reports whether only a Delete explains a miss after a Set. A Clear and an invalidation reach one node
// after another, so reads may differ until they have returned.
func seesDelete(miss, set *CallRecord, records []CallRecord) bool {
	if errors.Is(miss.Err, cluster.ErrUnavailable) { // below the fence
		return false
	}
	deleted := false
	for i := range records {
		d := &records[i]
		if d.Refused() || d.Call > miss.Ret {
			continue
		}
		afterSet := d.Ret >= set.Call
		if (d.Kind == CallClear || d.Kind == CallInvalidate) && (afterSet || d.Pending) {
			return false
		}
		deleted = deleted || d.Kind == CallDelete && afterSet
	}
	return deleted
}
