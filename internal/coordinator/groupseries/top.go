package groupseries

import "slices"

// Top keeps the first Max of the values that are added, in the order of Compare. Most values cost one comparison.
type Top[T any] struct {
	Max     int
	Compare func(a, b T) int

	kept    []T
	dropped *T // the first of the values that were dropped
}

// Add offers a value.
func (t *Top[T]) Add(x T) {
	if t.dropped != nil && t.Compare(x, *t.dropped) >= 0 {
		return
	}
	t.kept = append(t.kept, x)
	if len(t.kept) > 2*t.Max {
		t.Sorted()
	}
}

// Sorted returns the first values in order.
func (t *Top[T]) Sorted() []T {
	slices.SortFunc(t.kept, t.Compare)
	if len(t.kept) > t.Max {
		t.dropped, t.kept = new(t.kept[t.Max]), t.kept[:t.Max]
	}
	return t.kept
}
