package log_test

import (
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/logfile"
)

// A corrupt range must contain no intact batch, because the whole range is dropped if no replica can repair it.
func TestWound_HoldsNoIntactBatch(t *testing.T) {
	const body, base, length = 90, 7, 10
	cases := []map[int]int{{2: body, 3: body}, {1: length, 3: body, 4: body}, {1: base, 2: base, 4: length},
		{1: length, 3: length, 5: length}, {1: base, 3: length, 4: 16, 6: 15}}
	for at := range record.HeaderSize {
		cases = append(cases, map[int]int{1: at}, map[int]int{1: at, 3: base})
	}
	m, o, all := mendable(t)
	for _, wrong := range cases {
		var got, want []kafka.Offset
		flip := func() {
			for batch, at := range wrong {
				must(t, m.FlipBit(segmentFile(0, ".log"), int64(behind(all, batch)+at)))
			}
		}
		flip()
		l, _, err := log.Open(o, log.Replay{Clean: true})
		must(t, err)
		_, err = l.Wound(scrubAll(t, l)[0])
		must(t, err)
		for batch := range 300 {
			first := headerOf(all[behind(all, batch):]).BaseOffset
			if _, isWrong := wrong[batch]; isWrong {
				want = append(want, first)
			}
			if slices.ContainsFunc(l.Wounds(), func(w log.Wound) bool { return w.From <= first && first < w.To }) {
				got = append(got, first)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with wrong bytes %v, wounds have the batches at %v, want %v", wrong, got, want)
		}
		must(t, l.Close())
		flip()
	}
}

// Every other batch is destroyed, which makes more corrupt ranges than the read path tracks separately. Still, no
// intact batch may be dropped.
func TestWound_NoIntactBatchIsGivenUp(t *testing.T) {
	const batches = 2201
	for _, spared := range []int{0, record.HeaderSize} {
		m := newMem(4)
		o := testOptions(m)
		o.Config.SegmentBytes, o.Config.IndexIntervalBytes = 1<<20, 2000
		l, err := log.Create(o)
		must(t, err)
		for range batches {
			appendBatch(t, l, 1, 30, 1000)
		}
		must(t, l.Roll())
		size := headerOf(readAll(t, l, 0)).Size()
		must(t, l.Close())
		for n := 1; n < batches; n += 2 {
			must(t, m.Corrupt(segmentFile(0, ".log"), int64(n*size+spared), make([]byte, size-spared)))
		}
		l, _, err = log.Open(o, log.Replay{Clean: true})
		must(t, err)
		for corruption := scrubAll(t, l)[0]; corruption.Position < int64(batches*size); corruption.Position += logfile.BlockSize {
			_, err = l.Wound(corruption)
			must(t, err)
		}
		for n := range 3 {
			left := l.Destroyed()
			if len(left) != batches/2-n || slices.ContainsFunc(left, func(w log.Wound) bool { return w.From%2 == 0 || w.To != w.From+1 }) {
				t.Fatalf("after %d gaps, %d ranges would be given up; the last is %v", n, len(left), left[len(left)-1])
			}
			gap, err := l.Gap(&left[0], "", 0)
			must(t, err)
			must(t, l.Heal(&left[0], gap))
		}
		must(t, l.Close())
	}
}

// One corrupt header claims one offset too many, and the next one too few. The corrupt range must still end at the
// right offset, or a replacement marker might not fit.
func TestWound_TwoErrorsThatCancel(t *testing.T) {
	const lastOffsetDelta = 26
	m, o, all := mendable(t)
	must(t, m.Corrupt(segmentFile(0, ".log"), int64(behind(all, 3)+lastOffsetDelta), []byte{1}))
	must(t, m.Corrupt(segmentFile(0, ".log"), int64(behind(all, 4)+lastOffsetDelta), []byte{0}))
	l, _, err := log.Open(o, log.Replay{Clean: true})
	must(t, err)
	w, err := l.Wound(scrubAll(t, l)[0])
	must(t, err)
	if want := headerOf(all[w.Position+w.Size:]).BaseOffset; w.To != want {
		t.Errorf("the wound ends at offset %d, and its bytes at %d", w.To, want)
	}
	must(t, l.Close())
}
