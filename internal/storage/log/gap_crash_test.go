package log_test

import (
	"testing"

	"holdfast/internal/storage/log"
)

// TestHeal_GapCrash: when the power goes while records are given up, the log opens, or says what
// it lacks and goes on without that. All others are there.
func TestHeal_GapCrash(t *testing.T) {
	for k := 0; ; k++ {
		m, o, all := mendable(t)
		must(t, m.Corrupt(segmentFile(0, ".log"), 20_000, make([]byte, 10_000)))
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		w, err := l.Wound(scrubAll(t, l)[0])
		must(t, err)
		gap, err := l.Gap(w, "two disks burnt", 0)
		must(t, err)
		end := l.End()
		m.CrashAfter(k)
		err = l.Heal(w, gap)
		done := err == nil && !m.Crashed()
		m = m.Crash(uint64(k))
		o.FS = m
		l, _, err = log.Open(o, log.Replay{RecoveryPoint: end})
		if err != nil {
			lost, err := log.Salvage(o, log.Replay{RecoveryPoint: end}, "two disks burnt", true)
			if err != nil || len(lost) != 1 || lost[0].From < w.From || lost[0].To > w.To {
				t.Fatalf("crash %d: it goes on without %v, %v; [%d, %d) was wrong", k, lost, err, w.From, w.To)
			}
			l, _ = mustOpen(t, o, log.Replay{RecoveryPoint: end})
		}
		for _, rot := range scrubAll(t, l) {
			if w, err := l.Wound(rot); err != nil {
				t.Fatalf("crash %d: %v", k, err)
			} else if w != nil {
				gap, err := l.Gap(w, "two disks burnt", 0)
				must(t, err)
				must(t, l.Heal(w, gap))
			}
		}
		if got := readAll(t, l, 0); len(got) != len(all) || l.End() != end {
			t.Fatalf("crash %d: %d bytes of %d", k, len(got), len(all))
		}
		must(t, l.Close())
		if done {
			return
		}
	}
}
