package journal

import (
	"bytes"
	"errors"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/platform/vfs"
)

func eraseAll(j *Journal) (err error) {
	for at, done := int64(0), false; !done && err == nil; {
		at, done, err = j.Erase(at, math.MaxUint64)
	}
	return err
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// wantRounds checks that after a power loss the journal file holds the payloads of exactly the rounds [from, to],
// out of the first 40.
func (f *fixture) wantRounds(from, to int) {
	f.t.Helper()
	b, err := vfs.ReadFile(f.disk.CrashClone(vfs.CrashOptions{Kind: vfs.CrashDrop}), ringName, 2<<20)
	f.must(err)
	for n := 1; n <= 40; n++ {
		if has := bytes.Contains(b, bytes.Repeat([]byte{byte(n)}, 64)); has != (from <= n && n <= to) {
			f.t.Errorf("round %d is in the file: %v", n, has)
		}
	}
}

func TestErase_TakesWhatIsReleasedAndNothingElse(t *testing.T) {
	f := newFixture(t) // the journal has room for 8 rounds
	j, _ := f.mustOpen()
	f.commit(j, 7, 5000)
	f.must(j.Release(5))
	f.commit(j, 3, 5000) // two of these overwrite released rounds
	f.must(eraseAll(j))
	f.wantRounds(6, 10)
	before := f.disk.Ops()
	if f.must(eraseAll(j)); f.disk.Ops() != before {
		t.Errorf("%d operations, and nothing was left to erase", f.disk.Ops()-before)
	}

	f.must(j.Release(8))
	f.close(j, false)
	j, replayed := f.mustOpen()
	f.must(eraseAll(j))
	f.wantRounds(9, 10)
	if replayed.Rounds != 2 {
		t.Errorf("%d rounds are replayed, want 2", replayed.Rounds)
	}
}

func TestErase_FullDiskIsTriedAgain(t *testing.T) {
	f := newFixture(t)
	j, _ := f.mustOpen()
	f.commit(j, 3, 5000)
	f.must(j.Release(2))
	f.disk.Inject(vfs.Fault{Op: vfs.OpWrite, Times: 1, Err: vfs.ErrNoSpace})
	if err := eraseAll(j); !errors.Is(err, vfs.ErrNoSpace) {
		t.Fatal(err)
	}
	f.commit(j, 1, 5000)
	f.must(eraseAll(j))
	f.wantRounds(3, 4)
}

// slowZeroes is a file on which writing zeroes takes longer than writing a round.
type slowZeroes struct{ vfs.File }

func (f slowZeroes) WriteAt(b []byte, at int64) (int, error) {
	takes := time.Second
	if b[0] == 0 {
		takes *= 2
	}
	<-time.After(takes)
	return f.File.WriteAt(b, at)
}

// A round and an erasure target the same region concurrently. The zeroes must never overwrite the round.
func TestErase_NeverOvertakesARound(t *testing.T) {
	for _, erasureFirst := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			j, _ := f.mustOpen()
			f.commit(j, 8, 5000)
			f.must(j.Release(8))
			j.file = slowZeroes{j.file}
			first, second := func() { f.commit(j, 1, 5000) }, func() { f.must(eraseAll(j)) }
			if erasureFirst {
				first, second = second, first
			}
			var both sync.WaitGroup
			both.Go(first)
			synctest.Wait()
			second()
			both.Wait()
			f.wantRounds(9, 9)
		})
	}
}
