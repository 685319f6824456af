package history

import (
	"maps"
	"slices"
	"sort"
)

// A page holds pageSize numbers, which take 4 KiB. A series that folds (compresses) keeps at most pagesMax pages
// uncompressed.
const (
	pageSize = 512
	pagesMax = 8
)

type page [pageSize]int64

// run is the arithmetic sequence first, first+step, first+2*step and so on, at the indexes [from, to).
type run struct{ from, to, first, step int64 }

func (r run) at(i int64) int64 { return r.first + (i-r.from)*r.step }

// within returns the part of the run at the indexes [from, to).
func (r run) within(from, to int64) run {
	from, to = max(from, r.from), min(to, r.to)
	return run{from: from, to: to, first: r.at(from), step: r.step}
}

// series is an unbounded array of numbers, initially all 0. If `folds` is true, it compresses pages that were not
// changed recently into arithmetic runs, so that a million consecutive offsets take 32 bytes.
type series struct {
	folds bool
	runs  []run           // runs holds the compressed numbers in index order. An uncompressed page takes precedence.
	pages map[int64]*page // pages holds the uncompressed pages, by page number.
	// last caches the most recently used page, which avoids most map lookups.
	last       *page
	lastNumber int64
}

func (s *series) get(i int64) int64 {
	if p := s.open(i / pageSize); p != nil {
		return p[i%pageSize]
	}
	if rest := s.runsFrom(i); len(rest) > 0 && rest[0].from <= i {
		return rest[0].at(i)
	}
	return 0
}

func (s *series) set(i, x int64) {
	p := s.open(i / pageSize)
	if p == nil {
		if s.get(i) == x {
			return
		}
		p = s.unfold(i / pageSize)
	}
	p[i%pageSize] = x
}

// open returns the uncompressed page with the given number, or nil if there is none.
func (s *series) open(number int64) *page {
	if s.last == nil || s.lastNumber != number {
		s.last, s.lastNumber = s.pages[number], number
	}
	return s.last
}

// runsFrom returns the runs that contain the index i or come after it.
func (s *series) runsFrom(i int64) []run {
	return s.runs[sort.Search(len(s.runs), func(n int) bool { return s.runs[n].to > i }):]
}

// unfold creates the uncompressed page with the given number from the runs. If too many pages are uncompressed, it
// compresses them first.
func (s *series) unfold(number int64) *page {
	if s.folds && len(s.pages) >= pagesMax {
		s.fold()
	}
	p := new(page)
	from, to := number*pageSize, (number+1)*pageSize
	for _, r := range s.runsFrom(from) {
		if r.from >= to {
			break
		}
		for i := max(from, r.from); i < min(to, r.to); i++ {
			p[i-from] = r.at(i)
		}
	}
	if s.pages == nil {
		s.pages = map[int64]*page{}
	}
	s.pages[number] = p
	s.last, s.lastNumber = p, number
	return p
}

// fold compresses every uncompressed page into runs.
func (s *series) fold() {
	var folded []run
	done := int64(0) // All indexes below `done` have been copied to `folded`.
	for _, number := range slices.Sorted(maps.Keys(s.pages)) {
		from := number * pageSize
		folded = s.copyRuns(folded, done, from)
		for i, x := range s.pages[number] {
			if x != 0 {
				folded = join(folded, run{from: from + int64(i), to: from + int64(i) + 1, first: x})
			}
		}
		done = from + pageSize
	}
	s.runs = s.copyRuns(folded, done, indexMax)
	s.pages, s.last = nil, nil
}

// indexMax is larger than any index of a series, and small enough that adding to it cannot overflow.
const indexMax = 1 << 62

// copyRuns appends to `list` the parts of the series' runs that lie at the indexes [from, to).
func (s *series) copyRuns(list []run, from, to int64) []run {
	for _, r := range s.runsFrom(from) {
		if r.from >= to || from == to {
			break
		}
		list = join(list, r.within(from, to))
	}
	return list
}

// join appends r to the list, or merges it into the last run if it continues that run.
func join(list []run, r run) []run {
	if len(list) == 0 || list[len(list)-1].to != r.from {
		return append(list, r)
	}
	longer := list[len(list)-1]
	if longer.to-longer.from == 1 { // A run of a single number can continue with any step.
		longer.step = r.first - longer.first
	}
	if longer.at(r.from) != r.first || r.to-r.from > 1 && r.step != longer.step {
		return append(list, r)
	}
	longer.to = r.to
	list[len(list)-1] = longer
	return list
}

// bytes estimates the memory that the series uses.
func (s *series) bytes() int64 { return int64(cap(s.runs))*4*8 + int64(len(s.pages))*pageSize*8 }
