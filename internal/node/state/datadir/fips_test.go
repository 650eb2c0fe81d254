//go:build long

package datadir

import (
	"os"
	"testing"

	"github.com/peercache/peercache/tests/tools/testutil"
)

// A process with fips140=only reads all earlier folders, and a process without it reads what that one writes.
func TestFolderWithFIPS(t *testing.T) {
	if testutil.IsFIPS() {
		TestSamplesOfAllFormats(t)
		TestValuesOfAllSizes(t)
		TestEveryChangeIsNoticed(t)
		must(t, run(config(os.Getenv("FOLDER")), sample(t)))
		return
	}
	dir := t.TempDir()
	testutil.RerunWithFIPS(t, "FOLDER="+dir)
	restores(t, open(t, config(dir)), sample(t))
}
