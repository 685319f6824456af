package drill

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/sites"
)

func TestJudgeFindsEachFault(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	l := NewLedger()
	write := func(topic string, offset, second int64, aborted bool) *kgo.Record {
		r := &kgo.Record{Topic: topic, Offset: offset, Key: []byte("k"), Value: []byte("v")}
		if l.Send([]*kgo.Record{r}, aborted); !aborted {
			l.Commit([]*kgo.Record{r}, at(second))
		}
		return r
	}
	plain, aborted, late := write(Plain, 0, 1, false), write(Plain, 1, 2, true), write(Plain, 2, 11, false)
	older, newer := write(Compacted, 0, 1, false), write(Compacted, 1, 2, false)
	write(Trimmed, 0, 1, false)
	trimmedLate := write(Trimmed, 1, 1, false)
	l.Trim(partitionOf(trimmedLate), 1, at(5))
	l.Trim(partitionOf(trimmedLate), 2, at(13))
	moved, altered := *plain, *plain
	moved.Offset, altered.Value = 7, nil

	for name, c := range map[string]struct {
		records     []*kgo.Record
		lost, wrong int
	}{
		"what is promised":    {[]*kgo.Record{plain, newer, trimmedLate}, 0, 0},
		"more":                {[]*kgo.Record{plain, late, older, newer, trimmedLate}, 0, 0},
		"a record is missing": {[]*kgo.Record{late, newer, trimmedLate}, 1, 0},
		"an older value":      {[]*kgo.Record{plain, older, trimmedLate}, 1, 0},
		"a later trim":        {[]*kgo.Record{plain, newer}, 1, 0},
		"an aborted one":      {[]*kgo.Record{plain, aborted, newer, trimmedLate}, 0, 1},
		"one twice":           {[]*kgo.Record{plain, plain, newer, trimmedLate}, 0, 1},
		"another offset":      {[]*kgo.Record{&moved, newer, trimmedLate}, 0, 1},
		"another value":       {[]*kgo.Record{&altered, newer, trimmedLate}, 0, 1},
	} {
		restored := sites.Logs{}
		for _, r := range c.records {
			restored[partitionOf(r)] = append(restored[partitionOf(r)], r)
		}
		if v := l.Judge(restored, at(10), at(12)); len(v.Lost) != c.lost || len(v.Wrong) != c.wrong {
			t.Errorf("%s: got %+v, want %d lost and %d wrong", name, v, c.lost, c.wrong)
		}
	}
}
