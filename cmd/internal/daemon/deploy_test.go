//go:build long

package daemon

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/config/typed"
	"github.com/peercache/peercache/internal/node"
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
	for file, prog := range map[string]Program{"deployment.yaml": DemoNode, "statefulset.yaml": DemoNode, "sidecar.yaml": Peercache, "redis.yaml": Peercache} {
		t.Run(file, func(t *testing.T) {
			b, err := os.ReadFile("../../../deploy/kubernetes/" + file)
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
			c, err := prog.parseConfig(args, variables())
			if err != nil || c.Name != "$(POD_NAME)" {
				t.Fatalf("%q: name %q, error %v", args, c.Name, err)
			}
			if needs, has := seconds(manifestSleep)+c.leaveTimeout+drainTimeout, seconds(manifestGrace); needs >= has {
				t.Errorf("ending takes up to %v, and the pod has %v", needs, has)
			}
			if c.hasDataDir() {
				if left := seconds(manifestGrace) - seconds(manifestSleep) - c.leaveTimeout; left < time.Minute {
					t.Errorf("%v are left for saving", left)
				}
			}
			buffers := int64(maxInFlight)
			if prog == Peercache {
				buffers += redisBuffers
			}
			if file == "sidecar.yaml" {
				checkSidecar(t, c, find)
			}
			limit, err := typed.Size(find(manifestLimit) + "iB")
			goMemory := limit / 10 * 9 // the program sets it
			if err == nil && prog == DemoNode {
				goMemory, err = typed.Size(find(manifestGoMem)) // it stands for an application
			}
			if err != nil || c.Memory+c.Memory/8+buffers >= goMemory || goMemory >= limit || goMemory < c.Memory*3/2 || limit < goMemory*10/9 {
				t.Errorf("-memory %d, GOMEMLIMIT %d, limit %d, error %v", c.Memory, goMemory, limit, err)
			}
		})
	}
}

// redisBuffers is the default of redisfront.Options.MaxBuffers.
const redisBuffers = 512 << 20

// checkSidecar checks that the node is a native sidecar which the image has, and that the
// application and the probes use its addresses.
func checkSidecar(t *testing.T, c config, find func(*regexp.Regexp) string) {
	t.Helper()
	image, err := os.ReadFile("../../../deploy/Dockerfile")
	command := find(regexp.MustCompile(`initContainers:\n.*\n +restartPolicy: Always .*\n.*\n +command: \[(\S+)\]`))
	if err != nil || command != "/"+c.program.String() || !strings.Contains(string(image), " ./cmd"+command) {
		t.Errorf("the image does not have %s: error %v", command, err)
	}
	if at := find(regexp.MustCompile(`REDIS_URL, value: "redis://(\S+)"`)); at != c.redis.addr || !strings.HasPrefix(at, "127.0.0.1:") {
		t.Errorf("the application connects to %s, and the node listens at %s", at, c.redis.addr)
	}
	name := find(regexp.MustCompile(`startupProbe:.*\n +httpGet: \{ path: /readyz, port: (\w+) `))
	if port := find(regexp.MustCompile(`name: ` + name + `, containerPort: (\d+) `)); ":"+port != c.http || c.tokenFile == "" {
		t.Errorf("the probes use port %s, and the node has -http %s and the token file %q", port, c.http, c.tokenFile)
	}
	find(regexp.MustCompile(`name: (` + c.Join[0] + `)\nspec:\n +clusterIP: None\n +publishNotReadyAddresses: true`))
}

// A supervisor must not give up on a start that the node itself still allows.
func TestSupervisorsOutlastTheLongestStart(t *testing.T) {
	const withoutDataDir = node.StartFor + node.ProgressFor
	for _, c := range []struct {
		file, seconds string
		needs         time.Duration
	}{
		{"Dockerfile", `--start-period=(\d+)s`, withoutDataDir + cluster.DefaultDataWait},
		{"debian/peercache.service", `TimeoutStartSec=(\d+)`, withoutDataDir + cluster.DefaultDataWait},
		{"kubernetes/sidecar.yaml", `periodSeconds: 1\n +failureThreshold: (\d+)`, withoutDataDir},
	} {
		b, err := os.ReadFile("../../../deploy/" + c.file)
		m := regexp.MustCompile(c.seconds).FindSubmatch(b)
		if m == nil {
			t.Fatalf("nothing in %s matches %s: error %v", c.file, c.seconds, err)
		}
		if has, _ := time.ParseDuration(string(m[1]) + "s"); has < c.needs {
			t.Errorf("%s allows %v, and a start may take %v", c.file, has, c.needs)
		}
	}
}
