package ordered

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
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
			var news []int
			for key, value := range All(o) {
				if was, ok := p.want[key]; !ok || was != value {
					news = append(news, value)
				}
			}
			if got := NotIn(o, p.o); !slices.Equal(got, news) {
				t.Fatalf("%v are new, want %v", got, news)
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
	if o.root != nil {
		if err := o.root.check(); err != nil {
			return err
		}
	}
	var keys, values []int
	for k, v := range All(o) {
		keys, values = append(keys, any(k).(int)), append(values, any(v).(int))
	}
	if !slices.EqualFunc(slices.Collect(Values(o)), values, func(v V, want int) bool { return any(v).(int) == want }) {
		return fmt.Errorf("other values than %v", values)
	}
	if o.size != len(want) || !slices.Equal(keys, slices.Sorted(maps.Keys(want))) {
		return fmt.Errorf("keys %v of %d, want %v", keys, o.size, slices.Sorted(maps.Keys(want)))
	}
	rest := make([]int, 0, len(keys))
	for at := -60; at < 360; at += 7 {
		from, found := slices.BinarySearch(keys, at)
		rest = rest[:0]
		for k := range From(o, any(at).(K)) {
			rest = append(rest, any(k).(int))
		}
		sought := SeekFunc(o, func(k K) bool { return any(k).(int) >= at })
		if k, _, ok := sought.Next(); ok != (len(rest) > 0) || ok && any(k).(int) != rest[0] {
			return fmt.Errorf("SeekFunc for %d finds %v %v, want the first of %v", at, k, ok, rest)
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

func (n node[K, V]) check() error {
	if size := len(n.entries) + len(n.children); size == 0 || size > nodeMax {
		return fmt.Errorf("a node of %d", size)
	}
	if first := firstEntries(&n)[0].key; any(first) != any(n.first) {
		return fmt.Errorf("a node begins with %v, and says %v", first, n.first)
	}
	for _, child := range n.children {
		if err := child.check(); err != nil {
			return err
		}
	}
	return nil
}

// TestMap_GrowsAndShrinksByLevels sets and deletes runs of keys, so that inner nodes split and vanish.
func TestMap_GrowsAndShrinksByLevels(t *testing.T) {
	const keys = 20_000
	random := rand.New(rand.NewPCG(1, 2))
	o, want := New[int, int](cmp.Compare[int]), map[int]int{}
	for round := range 40 {
		from, step, gone := random.IntN(keys)-keys/2, 1+random.IntN(2), round%3 == 2
		if round == 39 {
			from, step, gone = -keys/2, 1, true
		}
		var changes []Change[int, int]
		for key := from; key < from+keys; key += step {
			changes = append(changes, Change[int, int]{key, round, gone})
			if want[key] = round; gone {
				delete(want, key)
			}
		}
		o = With(o, changes)
		if err := o.check(want); err != nil {
			t.Fatalf("round %d: %.200s", round, err)
		}
		sorted := slices.Sorted(maps.Keys(want))
		for i := 1; i < len(sorted); i++ {
			if last, _ := Below(o, sorted[i]); last != sorted[i-1] {
				t.Fatalf("round %d: below %d is %d", round, sorted[i], last)
			}
		}
	}
}

// TestMap_ChangeCostsWhatItChanges compares the bytes that the same changes allocate in two maps.
func TestMap_ChangeCostsWhatItChanges(t *testing.T) {
	cost := func(size int) uint64 {
		changes := make([]Change[int, int], size)
		for n := range changes {
			changes[n].Key = n
		}
		o := With(New[int, int](cmp.Compare[int]), changes)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for n := range 50 {
			o = With(o, []Change[int, int]{{Key: n * size / 50, Gone: true}})
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if small, large := cost(2_000), cost(200_000); large > 4*small {
		t.Errorf("%d bytes in a small map, and %d in one of a hundred times its size", small, large)
	}
}
