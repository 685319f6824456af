package log

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestAge_CountsFrom(t *testing.T) {
	const day, now = kafka.Timestamp(plausibleBefore), kafka.Timestamp(100 * plausibleBefore)
	leader := Dates{Base: 10, End: 20, First: 90 * day, Last: 96 * day}
	for name, x := range map[string]struct {
		base              kafka.Offset
		written, appended kafka.Timestamp
		from              Dates
		want              kafka.Timestamp
	}{
		"a back-fill":                   {0, day, 99 * day, Dates{}, 99 * day},
		"the future":                    {0, 200 * day, 99 * day, Dates{}, 99 * day},
		"a clock that was behind":       {0, 99 * day, 70 * day, Dates{}, 99 * day},
		"a copy":                        {10, 95 * day, now, leader, 95 * day},
		"a copy of a back-fill":         {10, day, now, leader, 96 * day},
		"a part, which may be the same": {15, 90 * day, now, leader, 96 * day},
	} {
		s := segmentState{origin: x.base, firstAppend: kafka.NoTimestamp, lastAppend: kafka.NoTimestamp, maxTimestamp: x.written}
		s.dateLocked(x.appended, x.from)
		if got := s.ageFromLocked(now); got != x.want {
			t.Errorf("%s counts from day %d, want %d", name, got/day, x.want/day)
		}
	}
}
