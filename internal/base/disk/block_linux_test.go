package disk

import (
	"syscall"
	"testing"
)

func TestBlocksCountInFragments(t *testing.T) {
	for name, fs := range map[string]syscall.Statfs_t{
		"virtiofs":         {Bsize: 1 << 20, Frsize: 4096, Bavail: 10},
		"without a Frsize": {Bsize: 4096, Bavail: 10},
	} {
		if free := freeIn(&fs); free != 40960 {
			t.Errorf("%s has %d bytes free", name, free)
		}
	}
}
