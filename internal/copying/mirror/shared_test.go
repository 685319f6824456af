package mirror

import (
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestParting_SharesUpToTheFirstRecordBehindTheMatch(t *testing.T) {
	holes := strings.Repeat(".", 2*spanFirst)
	for _, c := range []struct {
		here, there         string // one character per offset: a letter is a record, a dot is no record
		wantHere, wantThere kafka.Offset
		found               bool
	}{
		{"abcd", "abcd", 4, 4, true},
		{"..cd", "a..d", 4, 4, true}, // compacted on both sides
		{"abcd", "abxy", 2, 2, true},
		{"abcd", "ab..", 2, 4, true},
		{"ab..", "ab.y", 4, 3, true},
		{"a.b" + holes + "c", "a.." + holes + "x", 2, 3 + 2*spanFirst, true},
		{"abcd", "wxyz", 0, 0, false},
	} {
		side := func(log string, from, to kafka.Offset) DigestRange {
			s := DigestRange{From: from, To: to, Cleaned: kafka.Offset(len(log) - len(strings.TrimLeft(log, ".")))}
			for at := from; at < to; at++ {
				if log[at] != '.' {
					s.Records = append(s.Records, Digest{Offset: at, Sum: uint64(log[at])})
				}
			}
			return s
		}
		p := NewDivergenceSearch(kafka.Offset(len(c.here)))
		for !p.IsDone() {
			if from, to := p.Next(); !p.Compare(side(c.here, from, to), side(c.there, from, to)) {
				t.Fatalf("%+v: no progress at %d", c, from)
			}
		}
		if here, there, found := p.Shared(); here != c.wantHere || there != c.wantThere || found != c.found {
			t.Errorf("%+v: got %d, %d, %t", c, here, there, found)
		}
	}
}
