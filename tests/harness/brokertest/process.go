package brokertest

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"

	"holdfast/tests/harness/sizetest"
)

// Main is the TestMain of a package whose tests run in bubbles. It gives them one processor, because a second one only
// spins under a simulated clock. Benchmarks keep all processors, and the flag -cpu overrides both.
func Main(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.bench").Value.String() == "" {
		runtime.GOMAXPROCS(1)
		if os.Getenv("GOGC") == "" {
			debug.SetGCPercent(400) // Each test leaves the memory of whole brokers behind.
		}
	}
	m.Run()
}

// keptInShort has the names of the tests that have called KeepInShort.
var keptInShort sync.Map

// KeepInShort lets a top-level test and its subtests run under -short, which skips the other tests of whole brokers.
func KeepInShort(t *testing.T) { keptInShort.Store(t.Name(), true) }

func skipInShort(t testing.TB) {
	t.Helper()
	topLevel, _, _ := strings.Cut(t.Name(), "/")
	if _, isKept := keptInShort.Load(topLevel); !isKept {
		sizetest.Slow(t)
	}
}
