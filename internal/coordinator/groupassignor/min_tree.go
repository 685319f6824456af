package groupassignor

import (
	"math"
	"slices"
)

// minTree is a segment tree that finds the index with the lowest key in a span, in logarithmic time.
type minTree []treeEntry

type treeEntry struct {
	key   int64
	index int
}

var noEntry = treeEntry{math.MaxInt64, -1}

func newMinTree(size int) minTree { return slices.Repeat(minTree{noEntry}, 2*size) }

func lower(a, b treeEntry) treeEntry {
	if b.key < a.key || b.key == a.key && b.index < a.index {
		return b
	}
	return a
}

func (t minTree) set(index int, key int64) { t.put(index, treeEntry{key, index}) }

func (t minTree) remove(index int) { t.put(index, noEntry) }

func (t minTree) put(index int, e treeEntry) {
	i := index + len(t)/2
	for t[i] = e; i > 1; i /= 2 {
		t[i/2] = lower(t[i], t[i^1])
	}
}

// min returns noEntry if no index of `s` has a key.
func (t minTree) min(s span) treeEntry {
	best := noEntry
	for l, r := s.start+len(t)/2, s.end+len(t)/2; l < r; l, r = (l+1)/2, r/2 {
		best = lower(best, lower(t[l], t[r-1]))
	}
	return best
}
