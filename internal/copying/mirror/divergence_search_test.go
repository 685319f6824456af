package mirror_test

import (
	"math/rand/v2"
	"testing"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/protocol/kafka"
)

// history is a log with a record at each offset from `start` to `end`, except in `holes`. From offset `parted` on,
// its records differ from the other log's.
type history struct {
	start, parted, end kafka.Offset
	own                uint64
	holes              map[kafka.Offset]bool
}

func (h history) side(from, to kafka.Offset, most int) mirror.DigestRange {
	from = max(from, h.start)
	s := mirror.DigestRange{From: from, To: from, Ended: from >= h.end}
	for ; s.To < min(to, h.end) && len(s.Records) < most; s.To++ {
		d := mirror.Digest{Offset: s.To, Sum: uint64(s.To)}
		if s.To >= h.parted {
			d.Sum += h.own
		}
		if !h.holes[s.To] {
			s.Records = append(s.Records, d)
		}
	}
	return s
}

// The search never reports a divergence later than the first differing source record. Without compaction it finds
// exactly that record.
func TestParting_FindsWhereTheHistoriesPart(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		top := 1 + kafka.Offset(random.IntN(3000))
		parted := kafka.Offset(random.IntN(int(top) + 500))
		here := history{start: kafka.Offset(random.IntN(2) * random.IntN(int(top))), parted: parted, end: top, own: 1 << 40}
		there := history{start: kafka.Offset(random.IntN(2) * random.IntN(int(top))), parted: parted, end: top + 10, own: 1 << 41}
		cleaned := kafka.Offset(random.IntN(2) * int(top-1))
		here.holes = map[kafka.Offset]bool{}
		for at := range cleaned {
			here.holes[at] = random.IntN(3) > 0
		}
		p := mirror.NewDivergenceSearch(top)
		for !p.IsDone() {
			from, to := p.Next()
			ours := here.side(from, to, 1+random.IntN(500))
			if ours.Cleaned = cleaned; !p.Compare(ours, there.side(from, to, 1+random.IntN(500))) {
				t.Fatalf("seed %d: it stands still at %d", seed, from)
			}
		}
		first, isExact := max(parted, there.start), cleaned == 0 && here.start < parted
		switch got := p.At(); {
		case parted >= top && got != kafka.NoOffset, parted < top && (got == kafka.NoOffset || got > first || isExact && got != first):
			t.Fatalf("seed %d: it finds %d, and they part at %d of %d; starts %d and %d", seed, got, parted, top, here.start, there.start)
		}
	}
}

func TestParting_TakesSilenceForNoAnswer(t *testing.T) {
	p, ours := mirror.NewDivergenceSearch(10), history{end: 10, parted: 10}.side(0, 10, 10)
	if p.Compare(ours, mirror.DigestRange{}) || p.Compare(mirror.DigestRange{Short: true}, ours) || p.IsDone() {
		t.Error("it has gone on")
	}
}
