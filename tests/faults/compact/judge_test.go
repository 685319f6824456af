package compact

import (
	"maps"
	"testing"
	"time"

	"holdfast/internal/protocol/record"
	"holdfast/internal/trial/history"
)

// written returns a ledger and a log with one record per second. Key 1 has two values, key 2 a value and a
// tombstone, and key 3 two values.
func written() (*Ledger, []record.Record) {
	l := &Ledger{}
	var log []record.Record
	for i, w := range [][2]int32{{1, 9}, {2, 9}, {1, 9}, {2, 0}, {3, 9}, {3, 9}} {
		r, number := l.Send(w[0], w[1], time.Unix(int64(i), 0))
		r.Offset = int64(i)
		l.Acknowledge(number, r.Offset)
		log = append(log, fromClient(r))
	}
	return l, log
}

func only(log []record.Record, offsets ...int) (left []record.Record) {
	for _, o := range offsets {
		left = append(left, log[o])
	}
	return left
}

func TestJudge(t *testing.T) {
	late := time.Unix(100, 0)
	none := Limits{Offset: 6, Young: late, Tombstones: late}
	for name, c := range map[string]struct {
		left   []int
		change func([]record.Record)
		limits Limits
		want   history.Kind
	}{
		"nothing removed":           {left: []int{0, 1, 2, 3, 4, 5}},
		"all that may go":           {left: []int{2, 5}, limits: none},
		"an older value for a last": {left: []int{0, 5}, limits: none, want: history.LostWrite},
		"a deleted value stays":     {left: []int{1, 2, 5}, limits: none, want: KeyResurrected},
		"removed above the limit":   {left: []int{2, 5}, limits: Limits{4, late, late}, want: RemovedAboveLimit},
		"superseded from above it":  {left: []int{2, 5}, limits: Limits{5, late, late}, want: RemovedAboveLimit},
		"removed within the lag":    {left: []int{2, 5}, limits: Limits{6, time.Unix(3, 0), late}, want: RemovedAboveLimit},
		"a young tombstone":         {left: []int{2, 5}, limits: Limits{6, late, time.Unix(2, 0)}, want: TombstoneRemovedEarly},
		"out of order":              {left: []int{5, 2}, limits: none, want: history.InconsistentOffsets},
		"moved":                     {[]int{2, 5}, func(r []record.Record) { r[2].Offset++ }, none, history.Duplicate},
		"another time":              {[]int{2, 5}, func(r []record.Record) { r[2].Timestamp++ }, none, history.Corrupt},
		"another value":             {[]int{2, 5}, func(r []record.Record) { r[2].Value[0]++ }, none, history.Corrupt},
		"an empty value for null":   {[]int{2, 3, 5}, func(r []record.Record) { r[3].Value = []byte{} }, none, history.Corrupt},
		"without its header":        {[]int{0, 2, 5}, func(r []record.Record) { r[0].Headers = nil }, none, history.Phantom},
	} {
		l, log := written()
		if c.change != nil {
			c.change(log)
		}
		want := map[history.Kind]int64{c.want: 1}
		delete(want, "")
		if got := l.Judge(only(log, c.left...), c.limits); !maps.Equal(got.Counts, want) {
			t.Errorf("%s: found %v, want %v", name, got.Examples, want)
		}
	}
}

func TestJudgeRead(t *testing.T) {
	l, log := written()
	if v := l.JudgeRead(only(log, 1, 2), 5); v.Anomalies() != 0 {
		t.Errorf("a reader that missed a tombstone and ended before the last value: %v", v.Examples)
	}
	if v := l.JudgeRead(only(log, 1, 2), 6); v.Counts[history.LostWrite] != 1 {
		t.Errorf("a reader that missed the last value: %v", v.Examples)
	}
}
