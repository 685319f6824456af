package rig

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"testing"
)

// DrawCPUs returns the environment variable that makes a broker size its sessions and workers for 2, 8 or 32 CPUs,
// whatever the machine has. A full run draws the number at random, and any other run by the test's name and
// HOLDFAST_RIG_SEED. HOLDFAST_RIG_CPUS replaces the draw.
func DrawCPUs(tb testing.TB) string {
	tb.Helper()
	counts, draw := []int{2, 8, 32}, crc32.ChecksumIEEE([]byte(tb.Name()+os.Getenv("HOLDFAST_RIG_SEED")))
	if Full() {
		draw = rand.Uint32()
	}
	cpus := positive(tb, "HOLDFAST_RIG_CPUS", counts[draw%uint32(len(counts))])
	tb.Logf("the brokers run as with %d CPUs (HOLDFAST_RIG_CPUS repeats that)", cpus)
	return fmt.Sprint("GOMAXPROCS=", cpus)
}
