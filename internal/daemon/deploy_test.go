package daemon

import (
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"
)

var (
	manifestArg   = regexp.MustCompile(`(?m)^ +- (-\S+)`)
	manifestLimit = regexp.MustCompile(`limits: \{ memory: (\w+)i `)
	manifestGoMem = regexp.MustCompile(`GOMEMLIMIT, value: (\w+) `)
	manifestGrace = regexp.MustCompile(`terminationGracePeriodSeconds: (\d+)`)
	manifestSleep = regexp.MustCompile(`sleep: \{ seconds: (\d+) `)
)

// The manifests for Kubernetes have flags that this program takes. A pod has the time and the
// memory that these ask for.
func TestManifests(t *testing.T) {
	for _, file := range []string{"deployment.yaml", "statefulset.yaml"} {
		t.Run(file, func(t *testing.T) {
			b, err := os.ReadFile("../../deploy/kubernetes/" + file)
			if err != nil {
				t.Fatal(err)
			}
			find := func(r *regexp.Regexp) string {
				m := r.FindSubmatch(b)
				if m == nil {
					t.Fatalf("nothing matches %s", r)
				}
				return string(m[1])
			}
			seconds := func(r *regexp.Regexp) time.Duration {
				n, _ := strconv.Atoi(find(r)) // r matches only digits
				return time.Duration(n) * time.Second
			}
			var args []string
			for _, m := range manifestArg.FindAllSubmatch(b, -1) {
				args = append(args, string(m[1]))
			}
			c, err := DemoNode.parseConfig(args, variables())
			if err != nil || c.Name != "$(POD_NAME)" {
				t.Fatalf("%q: name %q, error %v", args, c.Name, err)
			}
			if needs, has := seconds(manifestSleep)+c.leaveTimeout+drainTimeout, seconds(manifestGrace); needs >= has {
				t.Errorf("ending takes up to %v, and the pod has %v", needs, has)
			}
			limit, err1 := parseSize(find(manifestLimit) + "iB")
			goMemory, err2 := parseSize(find(manifestGoMem))
			if err1 != nil || err2 != nil || c.Memory+c.Memory/8+maxInFlight >= goMemory || goMemory >= limit {
				t.Errorf("-memory %d, GOMEMLIMIT %d, limit %d, errors %v, %v", c.Memory, goMemory, limit, err1, err2)
			}
		})
	}
}
