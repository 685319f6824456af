package diskstall_test

import (
	"testing"
	"time"

	"holdfast/internal/storage/diskstall"
)

// phase is a period in which `each` updates the sample before every tick. `hangs` is the expected result at the end
// of the period.
type phase struct {
	lasts time.Duration
	each  func(*diskstall.Sample)
	hangs bool
}

func probeWaits(s *diskstall.Sample) { s.Probe.Busy = true }
func probeEnds(s *diskstall.Sample)  { s.Probe = diskstall.WriteQueue{Count: s.Probe.Count + 1} }
func othersEnd(s *diskstall.Sample)  { s.Probe.Busy, s.Progress = true, s.Progress+1 }

func TestWatch(t *testing.T) {
	const s = time.Second
	bulkWaits := func(s *diskstall.Sample) { probeEnds(s); s.Bulk.Busy = true }
	bulkEnds := func(s *diskstall.Sample) { probeEnds(s); s.Bulk.Count++ }
	roundWaits := func(s *diskstall.Sample) { s.Probed, s.Round.Busy = false, true }
	roundEnds := func(s *diskstall.Sample) { s.Round.Count++ }
	deviceWrites := func(bytes int64) func(*diskstall.Sample) {
		return func(s *diskstall.Sample) { probeWaits(s); s.Written += bytes }
	}
	for name, phases := range map[string][]phase{
		"at rest":         {{time.Hour, probeEnds, false}},
		"short stalls":    {{4 * s, probeWaits, false}, {diskstall.Tick, probeEnds, false}, {4 * s, probeWaits, false}},
		"a hang":          {{6 * s, probeWaits, true}, {diskstall.Tick, probeEnds, true}, {diskstall.Tick, probeEnds, false}},
		"one large sync":  {{59 * s, othersEnd, false}, {2 * s, othersEnd, true}},
		"a busy device":   {{59 * s, deviceWrites(1 << 20), false}},
		"a shared device": {{6 * s, deviceWrites(100 << 10), true}},
		"each probe is late": {{6 * s, probeWaits, true}, {diskstall.Tick, probeEnds, true}, {2 * s, othersEnd, true},
			{4 * s, othersEnd, true}, {diskstall.Tick, probeEnds, true}},
		"one file hangs":      {{59 * s, bulkWaits, false}, {2 * s, bulkWaits, true}, {s, bulkEnds, false}, {time.Hour, bulkEnds, false}},
		"no room for a probe": {{4 * s, roundWaits, false}, {2 * s, roundWaits, true}, {diskstall.Tick, roundEnds, false}},
	} {
		w, sample := diskstall.Detector{}, diskstall.Sample{Probed: true}
		for i, p := range phases {
			for range p.lasts / diskstall.Tick {
				p.each(&sample)
				w.Observe(sample)
			}
			if (w.Hangs() > 0) != p.hangs {
				t.Errorf("%s, phase %d: it hangs for %v", name, i, w.Hangs())
			}
		}
	}
}
