package history_test

import (
	"reflect"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/harness/sizetest"
)

func folding() world {
	c := history.NewFolding()
	return world{Checker: c, w: c.AddWriter(true), u: c.AddWriter(false)}
}

func span(kind history.Kind, first, last kafka.Offset) history.Span {
	return history.Span{Kind: kind, Partition: tp, First: first, Last: last}
}

// Ten records are acknowledged at offsets 0 to 9, and the final read returns only 4 and 6. Missing records outside
// the range that the read covered are undecided, not lost.
func TestWhatAReadCouldNotSeeIsUndecided(t *testing.T) {
	const lost, open = history.LostWrite, history.Undecided
	for name, c := range map[string]struct {
		reach history.Coverage
		want  history.Tally
	}{
		"the whole log": {history.Coverage{End: 7, Whole: true},
			history.Tally{Present: 2, Lost: 8, Spans: []history.Span{span(lost, 0, 3), span(lost, 5, 5), span(lost, 7, 9)}}},
		"its start deleted": {history.Coverage{Start: 3, End: 7, Whole: true},
			history.Tally{Present: 2, Lost: 5, Undecided: 3,
				Spans: []history.Span{span(open, 0, 2), span(lost, 3, 3), span(lost, 5, 5), span(lost, 7, 9)}}},
		"its end out of reach": {history.Coverage{Start: 4, End: 8},
			history.Tally{Present: 2, Lost: 2, Undecided: 6,
				Spans: []history.Span{span(open, 0, 3), span(lost, 5, 5), span(lost, 7, 7), span(open, 8, 9)}}},
	} {
		x := folding()
		v := x.send(10, 0)
		f := x.BeginFinalRead(1, tp)
		f.Poll(4, v[4])
		f.Poll(6, v[6])
		if got := f.EndWithin(c.reach); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
		if got := x.Report().Count(lost); got != c.want.Lost {
			t.Errorf("%s: the report has %d lost, want %d", name, got, c.want.Lost)
		}
	}
}

func TestARecordWithoutAnOffsetIsLostOnlyFromAWholeLog(t *testing.T) {
	for reach, lost := range map[history.Coverage]int64{{End: 5, Whole: true}: 1, {End: 5}: 0, {Start: 1, End: 5, Whole: true}: 0} {
		x := folding()
		x.Ack(x.Invoke(x.w, tp), kafka.NoOffset)
		if got := x.BeginFinalRead(1, tp).EndWithin(reach); got.Lost != lost || got.Undecided != 1-lost {
			t.Errorf("%+v: %+v", reach, got)
		}
	}
}

func TestAnOffsetThatIsTakenShowsALossAtOnce(t *testing.T) {
	x := folding()
	v := x.send(5, 0)
	for i := range v {
		x.Poll(1, tp, kafka.Offset(i), v[i])
	}
	x.Poll(1, tp, 5, x.Invoke(x.w, tp))
	x.send(2, 2)
	x.send(1, 3) // offset 3 is lost a second time
	x.PollForeign(2, tp, 4)
	x.PollForeign(2, tp, 5)
	if got, want := x.Live(), (history.Live{Acknowledged: 8, Present: 2, Displaced: 4}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	got := x.BeginFinalRead(3, tp).EndWithin(history.Coverage{}) // no broker answers the final read
	want := history.Tally{Lost: 4, Undecided: 4, Withdrawn: 1, Spans: []history.Span{span(history.Undecided, 0, 3),
		span(history.LostWrite, 2, 4), span(history.Withdrawn, 5, 5), span(history.LostWrite, 3, 3)}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestFindingsNameTheirOffsets(t *testing.T) {
	x := folding()
	a, b, c, u := x.Invoke(x.w, tp), x.Invoke(x.w, tp), x.Invoke(x.w, tp), x.Invoke(x.u, tp)
	x.final(1, a, c, b, a, c, u, u)
	want := []history.Span{span(history.Reorder, 2, 2), span(history.Duplicate, 3, 4), span(history.Repeat, 6, 6)}
	if got := x.Report().Spans; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestSpansAreBounded(t *testing.T) {
	x := folding()
	for i := range history.SpansMax + 5 {
		x.send(1, kafka.Offset(2*i))
	}
	got := x.BeginFinalRead(1, tp).EndWithin(history.Coverage{Whole: true})
	if got.Lost != history.SpansMax+5 || len(got.Spans) != history.SpansMax {
		t.Errorf("%d lost in %d spans", got.Lost, len(got.Spans))
	}
}

// A log that starts at a very large offset loses seven records after each tenth of the history. The checker's
// memory must stay small.
func TestMemoryGrowsWithFaultsAndNotWithRecords(t *testing.T) {
	const begin, most = 1 << 40, 200 << 10
	each := sizetest.Pick(10_000, 500_000)
	x := folding()
	for round := range 10 {
		for i := range each + 7 {
			v, offset := x.Invoke(x.w, tp), kafka.Offset(begin+round*each+i)
			x.Ack(v, offset)
			x.Poll(history.Reader(round), tp, offset, v)
		}
	}
	f := x.BeginFinalRead(10, tp)
	for i := range 10 * each {
		f.Poll(kafka.Offset(begin+i), history.Value{Writer: x.w, Counter: uint32(i + 7*(i/each))})
	}
	got := f.EndWithin(history.Coverage{End: kafka.Offset(begin + 10*each), Whole: true})
	if got.Present != int64(10*each) || got.Lost != 70 || len(got.Spans) != 10 {
		t.Errorf("%+v", got)
	}
	if n := x.Bytes(); n > most {
		t.Errorf("%d bytes for %d records", n, 10*each)
	}
}
