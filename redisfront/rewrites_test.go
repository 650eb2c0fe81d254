//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/symptoms"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestDeletedKeyThatIsWrittenAgainAndAgainWarns(t *testing.T) {
	const write, request = "SETEX sess:secret 60 v => +OK \n", "GET sess:secret => nil \n SETEX sess:secret 60 v => +OK \n"
	var manyLogouts string
	for i := range 2 * maxLateWrites {
		manyLogouts += fmt.Sprintf("DEL sess:%d sess:a%[1]d sess:b%[1]d => :0 \n GET sess:%[1]d => nil \n SET sess:%[1]d v => +OK \n", i)
	}
	for name, c := range map[string]struct {
		script string
		want   uint64
	}{
		"requests that reuse the id":        {strings.Repeat(request, maxReuses+1), 2},
		"the same with a hash":              {strings.Repeat("HGETALL sess:secret => [] \n HSET sess:secret f v => :1 \n", maxReuses), 1},
		"writes without end":                {strings.Repeat(write, maxLateWrites), 1},
		"the late writes of one page":       {"GET sess:secret => nil \n" + strings.Repeat(write, maxLateWrites-1), 0},
		"one write after some of many ends": {manyLogouts, 0},
	} {
		t.Run(name, func(t *testing.T) {
			var log harness.NodeLog
			o := patterns(t, "sess:*=logins,keep-deleted=10m")
			o.Logger = log.Logger()
			f := startOne(t, o)
			f.dial().talk(write + "DEL sess:secret => :1 \n" + c.script)
			warnings := int(min(c.want, 1))
			if got := f.Stats().Rewritten["logins"]; got != c.want || len(f.symptoms().Rewritten) != warnings {
				t.Errorf("%d writes count, want %d. The dashboard gets %+v", got, c.want, f.symptoms())
			}
			if log.Count("again and again", "cache=logins", "session.use_strict_mode") != warnings || strings.Contains(log.String(), "secret") {
				t.Errorf("want %d warnings, and no key:\n%s", warnings, &log)
			}
		})
	}
}

func TestDroppedWritesAreForgotten(t *testing.T) {
	r := newRewrites([]Pattern{{Cache: "logins", KeepDeleted: time.Minute}})
	now := time.Now()
	for range 2 * maxReuses {
		now = now.Add(2 * time.Minute)
		if r.note("logins", 1, true, now) {
			t.Fatal("writes after different deletions add up")
		}
	}
	for range maxReuses {
		r.note("logins", 1, true, now)
	}
	if len(r.recent(now)) != 1 || len(r.recent(now.Add(symptoms.Kept))) != 0 {
		t.Errorf("the warning is %v, and later %v", r.recent(now), r.recent(now.Add(symptoms.Kept)))
	}
}
