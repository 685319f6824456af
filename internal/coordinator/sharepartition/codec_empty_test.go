package sharepartition

import (
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
)

// No share-partition stores an empty range of unfinished records, so a state that has one is damaged.
func TestDecode_RefusesAnEmptyRange(t *testing.T) {
	for end, want := range map[kafka.Offset]error{3: errImpossible, 4: nil} {
		s := Stored{Next: 10, Unfinished: []Unfinished{{Delivery: Delivery{Range: Range{First: 3, End: end}, Count: 1}}}}
		if _, err := Decode(s.Encode()); !errors.Is(err, want) {
			t.Errorf("the range [3, %d): got the error %v, want %v", end, err, want)
		}
	}
}
