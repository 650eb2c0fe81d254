//go:build long

package allfields

import (
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"testing/quick"

	"github.com/peercache/peercache/tests/tools/slow"
)

// exchanged returns values with numbers and lengths of every width.
func exchanged() []any {
	values := samples()
	for bit := range 64 {
		n := int64(1) << bit
		values = append(values, []int64{n - 1, n, -n, -n - 1}, []uint64{uint64(n) - 1, uint64(n)})
	}
	for _, n := range []int{14, 15, 16, 31, 32, 255, 256, 65534, 65535, 65536} {
		values = append(values, strings.Repeat("x", n), make([]byte, n), make([]bool, n))
	}
	type wide struct {
		A, B, C, D, E, F map[role]*[]role
		G, H, I, J, K, L float32
		M, N, O, P, Q, R [2]*string
	}
	for seed := range int64(10) {
		v, _ := quick.Value(reflect.TypeFor[wide](), rand.New(rand.NewSource(seed)))
		values = append(values, v.Interface())
	}
	return values
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeValues(t *testing.T, prefix string) {
	for i, v := range exchanged() {
		check(t, os.WriteFile(fmt.Sprint(prefix, i), encode(t, v), 0o600))
	}
}

func readValues(t *testing.T, prefix string) {
	for i, want := range exchanged() {
		b, err := os.ReadFile(fmt.Sprint(prefix, i))
		check(t, err)
		if got, missing, err := decodeAs(b, want); err != nil || missing != "" || !reflect.DeepEqual(got, want) {
			t.Errorf("value %d, a %T, differs: %q, %v", i, want, missing, err)
		}
	}
}

// The test runs itself once more, with the package's code of v0.7.0. Each run reads what the other has written.
func TestExchangeWithReleasedCode(t *testing.T) {
	const variable = "PEERCACHE_TEST_EXCHANGE"
	if dir := os.Getenv(variable); dir != "" {
		readValues(t, filepath.Join(dir, "new"))
		writeValues(t, filepath.Join(dir, "old"))
		return
	}
	slow.Programs(t)
	dir := t.TempDir()
	writeValues(t, filepath.Join(dir, "new"))
	released := exec.Command("go", "test", "-tags", "long", "-vet=off", "-count=1", "-overlay", releasedOverlay(t, dir), "-run", t.Name())
	released.Env = append(os.Environ(), variable+"="+dir)
	if out, err := released.CombinedOutput(); err != nil {
		t.Fatalf("v0.7.0: %v\n%s", err, out)
	}
	readValues(t, filepath.Join(dir, "old"))
}

// v0.7.0 had Decode instead of Read.
const readByDecode = `
func (c *Coder) Read(b []byte, p any) (string, bool, error) {
	missing, err := c.Decode(b, p)
	return missing, false, err
}
`

// releasedOverlay returns a file that tells the go command to build the code of v0.7.0 with this test.
func releasedOverlay(t *testing.T, dir string) string {
	present, err := filepath.Glob("*.go")
	check(t, err)
	replace := make(map[string]string)
	for _, name := range present {
		if !strings.HasPrefix(name, "released_") && name != "samples_test.go" {
			replace[name] = ""
		}
	}
	for _, name := range []string{"decode.go", "encode.go", "layout.go", "time.go"} {
		source, err := exec.Command("git", "show", "daa9a544:internal/node/allfields/"+name).Output()
		if err != nil {
			t.Skip("this clone lacks v0.7.0:", err)
		}
		source = regexp.MustCompile(`(\) Append\([^)]*)`).ReplaceAll(source, []byte("$1, _ int")) // it had no limit
		if name == "decode.go" {
			source = append(source, readByDecode...)
		}
		replace[name] = filepath.Join(dir, name)
		check(t, os.WriteFile(replace[name], source, 0o600))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	check(t, err)
	path := filepath.Join(dir, "overlay.json")
	check(t, os.WriteFile(path, overlay, 0o600))
	return path
}
