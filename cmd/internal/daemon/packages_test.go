//go:build long

package daemon

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/internal/config/settings"
)

// The Debian package, the image and the Compose file set only variables that the program has, to values
// that it takes. That also holds for the examples in comments.
func TestVariablesOfPackages(t *testing.T) {
	known := []string{settings.SecretVariable, passwordVariable}
	for _, o := range Peercache.options() {
		known = append(known, "PEERCACHE_"+strings.ToUpper(strings.ReplaceAll(o.Flag, "-", "_")))
	}
	for file, assignment := range map[string]string{
		"debian/settings": `(?m)^#?(PEERCACHE_\w+)="?([^"\n]*)`,
		"Dockerfile":      ` (PEERCACHE_\w+)=(\S+)`,
		"compose.yaml":    ` (PEERCACHE_\w+): "?([^"\s]+)`,
	} {
		b, err := os.ReadFile("../../../deploy/" + file)
		if err != nil {
			t.Fatal(err)
		}
		env := map[string]string{}
		for _, m := range regexp.MustCompile(assignment).FindAllStringSubmatch(string(b), -1) {
			if env[m[1]] = m[2]; !slices.Contains(known, m[1]) {
				t.Errorf("%s sets %s, which the program does not read", file, m[1])
			}
		}
		c, err := Peercache.parseConfig(nil, func(name string) string { return env[name] })
		if err != nil || c.redis.addr == "" {
			t.Errorf("%s: -redis %q, error %v", file, c.redis.addr, err)
		}
	}
}
