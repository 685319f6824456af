package producer

import (
	"math"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// TestRefusals_DoNotLast: a batch that was refused has found another leader. When the
// producer is back on the connection, nothing has to come first any more.
func TestRefusals_DoNotLast(t *testing.T) {
	at, code := Place{"t", 1}, kafka.ErrNotLeaderOrFollower
	from := func(sequence kafka.Sequence) Origin { return Origin{ID: 7, Epoch: 1, Sequence: sequence} }
	var r Refusals
	r.Note(at, from(math.MaxInt32), code, 100)
	for request, want := range map[int64]kafka.ErrorCode{101: code, 100 + refusalLasts: code, 101 + refusalLasts: kafka.ErrNone} {
		if got := r.Check(at, from(3), request); got != want {
			t.Errorf("request %d: %v, want %v", request, got, want)
		}
	}
	for what, o := range map[string]Origin{"itself": from(math.MaxInt32), "one before it": from(math.MaxInt32 - 5), "a new epoch": {ID: 7, Epoch: 2, Sequence: 3}, "another producer": {ID: 8, Epoch: 1, Sequence: 3}} {
		if got := r.Check(at, o, 101); got != kafka.ErrNone {
			t.Errorf("%s: %v", what, got)
		}
	}
	for n := range kafka.Sequence(9) {
		r.Note(at, from(8-n), code, 102)
	}
	r.Took(at, from(1))
	if r.Check(at, from(2), 103) != kafka.ErrNone || r.Check(at, from(3), 103) != code {
		t.Error("the earliest ones are not those that count")
	}
	r.Note(at, from(0), kafka.ErrCorruptMessage, 103)
	r.Note(at, from(0), kafka.ErrMessageTooLarge, 103)
	if r.Check(at, from(2), 103) != kafka.ErrNone {
		t.Error("a batch counts that does not come again")
	}
	r.Forget(102 + refusalLasts)
	if r.Len() != 1 {
		t.Error("forgotten too early")
	}
	r.Forget(103 + refusalLasts)
	if r.Len() != 0 {
		t.Error("it is never forgotten")
	}
}

// TestRefusals_GivenUp: a client gives up a batch that was refused, after its own time. The
// batch behind it is sent again and again, and must not wait for the other for ever.
func TestRefusals_GivenUp(t *testing.T) {
	at := Place{"t", 1}
	var r Refusals
	r.Note(at, Origin{ID: 7, Sequence: 5}, kafka.ErrNotLeaderOrFollower, 100)
	next := Origin{ID: 7, Sequence: 6}
	for request := int64(101); ; request++ {
		code := r.Check(at, next, request)
		if late := request > 100+refusalLasts; late != (code == kafka.ErrNone) {
			t.Fatalf("request %d: %v", request, code)
		}
		if code == kafka.ErrNone {
			return
		}
		r.Note(at, next, code, request)
		r.Forget(request)
	}
}
