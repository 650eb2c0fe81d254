package docs

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
)

// blocks returns what is indented below each line of a manifest that begins with key.
func blocks(t *testing.T, file, key string) (text string) {
	t.Helper()
	b, err := os.ReadFile("../../deploy/kubernetes/" + file)
	if err != nil {
		t.Fatal(err)
	}
	depth := len(key) - len(strings.TrimLeft(key, " "))
	for _, block := range regexp.MustCompile(fmt.Sprintf(`(?m)^%s.*\n( {%d,}.*\n)*`, key, depth+1)).FindAll(b, -1) {
		text += string(block)
	}
	return text
}

// The scheduler gives a machine no score for spreading if it lacks the label of any constraint. Only
// the label with the machine's name is always there.
func TestManifestsSpreadWithoutZones(t *testing.T) {
	for _, file := range []string{"deployment.yaml", "statefulset.yaml", "sidecar.yaml", "redis.yaml", "../go-service.yaml"} {
		spread := blocks(t, file, "      topologySpreadConstraints:")
		if strings.Count(spread, "topologyKey:") != 1 || !strings.Contains(spread, "topologyKey: kubernetes.io/hostname") {
			t.Errorf("%s: want one constraint, for machines:\n%s", file, spread)
		}
		zones := blocks(t, file, "      affinity:")
		if !strings.Contains(zones, "topologyKey: topology.kubernetes.io/zone") || strings.Contains(zones, "required") {
			t.Errorf("%s: want a preference for other zones:\n%s", file, zones)
		}
	}
}

// A machine may get two of three pods, and must not have both copies of an entry. A drain must not take both pods at once.
func TestManifestsSurviveAMachine(t *testing.T) {
	machineIsZone := regexp.MustCompile(`(?s)(-zone=\S*\$\(MACHINE\).*name: MACHINE|name: PEERCACHE_ZONE)[^\n]*\n[^\n]*fieldPath: spec.nodeName`)
	files, _ := filepath.Glob("../../deploy/kubernetes/*.yaml") // the pattern is valid
	for _, file := range append(files, serviceManifest) {
		manifest := readText(t, file)
		_, pod, hasPods := strings.Cut(manifest, "\n  template:")
		if !hasPods {
			continue
		}
		if !machineIsZone.MatchString(pod) {
			t.Errorf("%s: the machine is not the zone", file)
		}
		app := regexp.MustCompile(`app: \S+\n`).FindString(pod)
		budget := regexp.MustCompile(`kind: PodDisruptionBudget\n(\w.*\n| .*\n)*  maxUnavailable: 1\n( .*\n)* +` + app)
		if !budget.MatchString(manifest + readText(t, "../../deploy/kubernetes/services.yaml")) {
			t.Errorf("%s: no PodDisruptionBudget selects %s", file, app)
		}
	}
}

// Many images start as root, and need its capabilities to change their user.
func TestSidecarRestrictsOnlyItself(t *testing.T) {
	const file = "sidecar.yaml"
	if others := blocks(t, file, "      securityContext:") + blocks(t, file, "      containers:"); strings.Contains(others, "securityContext") {
		t.Errorf("the application's container is restricted:\n%s", others)
	}
	if node := blocks(t, file, "      initContainers:"); !strings.Contains(node, "runAsNonRoot: true") {
		t.Errorf("the node may run as root:\n%s", node)
	}
}

// docs/install.md says what a mesh does to ports that a service does not list, and to those behind its proxy.
func TestManifestsStayOutOfAMesh(t *testing.T) {
	files, _ := filepath.Glob("../../deploy/kubernetes/*.yaml") // the pattern is valid
	needs := map[string][]string{
		"clusterIP: None": {"port: 7946 }", "port: 7947 }"},
		"\n  template:": {
			`excludeInboundPorts: "7946,7947"`, `excludeOutboundPorts: "7946,7947"`,
			`config.linkerd.io/skip-inbound-ports: "7946,7947"`, `config.linkerd.io/skip-outbound-ports: "7946,7947"`,
		},
	}
	for _, file := range append(files, serviceManifest) {
		for object := range strings.SplitSeq(readText(t, file), "\n---\n") {
			for kind, lines := range needs {
				for _, line := range lines {
					if strings.Contains(object, kind) && !strings.Contains(object, line) {
						t.Errorf("%s: an object with %q lacks %q", file, kind, line)
					}
				}
			}
		}
	}
}

// A fixed version of Go gets no security fixes after a year.
func TestImageIsBuiltWithTheCurrentGo(t *testing.T) {
	if want := "FROM golang:1 AS build"; !strings.Contains(readText(t, "../../deploy/Dockerfile"), want) {
		t.Errorf("the Dockerfile lacks %q", want)
	}
}

const serviceManifest = "../../deploy/go-service.yaml"

// quorumManifest applies the diffs of the operations page to its manifest, as a reader does.
func quorumManifest(t *testing.T) string {
	t.Helper()
	page := readText(t, "../../docs/operations.md")
	manifest := readText(t, serviceManifest)
	for _, diff := range regexp.MustCompile("(?s)```diff\n(.*?)```").FindAllStringSubmatch(page, -1) {
		before, after := "\n", "\n"
		for line := range strings.Lines(diff[1]) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}
		if count := strings.Count(manifest, before); count != 1 {
			t.Fatalf("the manifest has these lines %d times, want once:%s", count, before)
		}
		manifest = strings.Replace(manifest, before, after, 1)
	}
	return manifest
}

func TestManifestWithAQuorum(t *testing.T) {
	const replicas = 3
	manifest := quorumManifest(t)
	for _, want := range []string{"kind: StatefulSet", fmt.Sprintf("  replicas: %d\n", replicas), "  podManagementPolicy: Parallel"} {
		if !strings.Contains(manifest, "\n"+want) {
			t.Errorf("the manifest lacks %q", want)
		}
	}
	for _, variable := range regexp.MustCompile(`name: (\w+), value: "(\d+)"`).FindAllStringSubmatch(manifest, -1) {
		t.Setenv(variable[1], variable[2])
	}
	config, err := cluster.ConfigFromEnv()
	if err != nil {
		t.Fatal(err)
	}
	if config.Fence != replicas/2+1 || config.Backups != replicas-config.Fence {
		t.Errorf("Fence %d and Backups %d do not suit %d replicas", config.Fence, config.Backups, replicas)
	}
}
