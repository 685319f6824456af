package datadir

import (
	"fmt"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

// One log's megabytes are on a slow disk: small appends of another log are durable with
// the next journal write, and those of the same log wait their turn.
func TestBulk_HoldsNoOthersUp(t *testing.T) {
	for _, why := range heldUp(t, mutantNone) {
		t.Error(why)
	}
	if len(heldUp(t, mutantOvertake)) == 0 {
		t.Error("small appends overtake large ones of their log: not caught")
	}
}

// heldUp says what was durable too late, or too early. The time is virtual, so that a
// mutant is found each time and not only where goroutines happen to run that way.
func heldUp(t *testing.T, m mutant) (found []string) {
	wrong := func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) }
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.d.o.mutant = m
		defer func() { f.must(f.d.Close()) }()
		slow := f.logs[0].Dir()
		f.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
			if op == vfs.OpSync && path.Dir(name) == slow {
				return time.Second
			}
			return time.Millisecond
		})
		f.append(0, 0, 100<<10)
		f.o.Env.Clock.Sleep(10 * time.Millisecond)
		for n := range 3 {
			f.append(1, n, 800)
			f.append(0, n+1, 800)
			f.o.Env.Clock.Sleep(100 * time.Millisecond)
			if got, want := f.told[1].told(), f.logs[1].End(); got != want {
				wrong("append %d: log 1 is durable up to %d, want %d", n, got, want)
			}
			if got := f.told[0].told(); got != 0 {
				wrong("append %d: log 0 is durable up to %d before its first batch is synced", n, got)
			}
		}
		f.o.Env.Clock.Sleep(3 * time.Second)
		if got, want := f.told[0].told(), f.logs[0].End(); got != want {
			wrong("log 0 is durable up to %d, want %d", got, want)
		}
		f.append(0, 4, 800)
		f.o.Env.Clock.Sleep(10 * time.Millisecond)
		if got, want := f.told[0].told(), f.logs[0].End(); got != want {
			wrong("afterwards: log 0 is durable up to %d, want %d", got, want)
		}
	})
	return found
}
