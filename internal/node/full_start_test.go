package node

import (
	"strings"
	"testing"
)

func TestFullDiskAdvice_CountsTheBlocksReservedForRoot(t *testing.T) {
	for _, c := range []struct {
		name           string
		free, withheld int64
		ending         string
	}{
		{"nothing is reserved", 0, 0, "make it larger"},
		{"the reserve is untouched", 4096, 110 << 20, "make it larger"},
		{"root has used its reserve", 0, 16 << 20, "(up to 106954752 bytes with ext4's default reserve of 5 %)"},
		{"the reserve is larger than the default", 0, 300 << 20, "until df shows 2 MiB available"},
	} {
		if got := fullDiskAdvice(c.free, 1800<<20, c.withheld); !strings.HasSuffix(got, c.ending) {
			t.Errorf("%s: %q does not end with %q", c.name, got, c.ending)
		}
	}
}
