package ordered

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"holdfast/tests/harness/sizetest"
)

func init() { sizetest.FixRapidSeed() }

// TestMap_IsSorted compares with a plain map, and checks that older maps
// stay what they were.
func TestMap_IsSorted(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := New[int, int](cmp.Compare[int])
		want := map[int]int{}
		type past struct {
			o    Map[int, int]
			want map[int]int
		}
		var pasts []past
		for n := range rapid.IntRange(0, 600).Draw(t, "steps") {
			if n%40 == 39 {
				o = With(o, manyChanges(t, want, n))
			}
			key := rapid.IntRange(0, 300).Draw(t, "key")
			if rapid.IntRange(0, 3).Draw(t, "delete") == 0 {
				o = Delete(o, key)
				delete(want, key)
			} else {
				o = Set(o, key, n)
				want[key] = n
			}
			if n%100 == 0 {
				pasts = append(pasts, past{o, maps.Clone(want)})
			}
		}
		for _, p := range append(pasts, past{o, want}) {
			if err := p.o.check(p.want); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// manyChanges draws changes of different keys, in any order, and makes them in want.
func manyChanges(t *rapid.T, want map[int]int, value int) (out []Change[int, int]) {
	for key := range rapid.MapOfN(rapid.IntRange(-50, 350), rapid.Bool(), 0, 60).Draw(t, "many") {
		gone := (key+value)%3 == 0
		out = append(out, Change[int, int]{key, value, gone})
		if gone {
			delete(want, key)
		} else {
			want[key] = value
		}
	}
	return out
}

func (o Map[K, V]) check(want map[int]int) error {
	var keys []int
	for _, c := range o.chunks {
		if len(c) == 0 || len(c) > chunkMax {
			return fmt.Errorf("a chunk of %d", len(c))
		}
		for _, e := range c {
			keys = append(keys, any(e.key).(int))
		}
	}
	if o.size != len(want) || !slices.Equal(keys, slices.Sorted(maps.Keys(want))) {
		return fmt.Errorf("keys %v of %d, want %v", keys, o.size, slices.Sorted(maps.Keys(want)))
	}
	for at := -60; at < 360; at += 7 {
		from, found := slices.BinarySearch(keys, at)
		rest := []int{}
		for k := range From(o, any(at).(K)) {
			rest = append(rest, any(k).(int))
		}
		last, ok := Below(o, any(at).(K))
		if !slices.Equal(rest, keys[from:]) || ok != (from > 0) || ok && any(last).(int) != keys[from-1] {
			return fmt.Errorf("from %d (there: %v): %v, and below it %v %v, of %v", at, found, rest, last, ok, keys)
		}
	}
	for k, v := range want {
		if got, ok := Get(o, any(k).(K)); !ok || any(got).(int) != v {
			return fmt.Errorf("key %d: %v %v, want %d", k, got, ok, v)
		}
	}
	return nil
}
