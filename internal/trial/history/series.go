package history

import (
	"maps"
	"slices"
	"sort"
)

// pageSize numbers take 4 KiB. A series that folds has at most pagesMax pages open.
const (
	pageSize = 512
	pagesMax = 8
)

type page [pageSize]int64

// run is the numbers first, first+step, first+2*step and so on, at the places from up to to.
type run struct{ from, to, first, step int64 }

func (r run) at(i int64) int64 { return r.first + (i-r.from)*r.step }

// within is the part of the run that lies at the places from up to to.
func (r run) within(from, to int64) run {
	from, to = max(from, r.from), min(to, r.to)
	return run{from: from, to: to, first: r.at(from), step: r.step}
}

// series is an array of numbers without an end, all 0 at first. One that folds keeps what was not changed
// lately as runs: a million offsets that follow each other take 32 bytes.
type series struct {
	folds bool
	runs  []run           // in order; an open page outranks them
	pages map[int64]*page // by number
	// The page that was used last, which saves most lookups in the map.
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

// open is the page with that number, or nil.
func (s *series) open(number int64) *page {
	if s.last == nil || s.lastNumber != number {
		s.last, s.lastNumber = s.pages[number], number
	}
	return s.last
}

// runsFrom are the runs that end behind place i.
func (s *series) runsFrom(i int64) []run {
	return s.runs[sort.Search(len(s.runs), func(n int) bool { return s.runs[n].to > i }):]
}

// unfold opens a page.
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

// fold turns every open page into runs.
func (s *series) fold() {
	var folded []run
	done := int64(0) // the places below it are in folded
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
	s.runs = s.copyRuns(folded, done, placesMax)
	s.pages, s.last = nil, nil
}

// placesMax is beyond every place of a series, and so far below the largest number that no sum overflows.
const placesMax = 1 << 62

// copyRuns appends what the runs have at the places from up to to.
func (s *series) copyRuns(list []run, from, to int64) []run {
	for _, r := range s.runsFrom(from) {
		if r.from >= to || from == to {
			break
		}
		list = join(list, r.within(from, to))
	}
	return list
}

// join appends a run, as a part of the last one where it continues that.
func join(list []run, r run) []run {
	if len(list) == 0 || list[len(list)-1].to != r.from {
		return append(list, r)
	}
	longer := list[len(list)-1]
	if longer.to-longer.from == 1 { // a single number goes on by any step
		longer.step = r.first - longer.first
	}
	if longer.at(r.from) != r.first || r.to-r.from > 1 && r.step != longer.step {
		return append(list, r)
	}
	longer.to = r.to
	list[len(list)-1] = longer
	return list
}

// bytes is about how much memory the series takes.
func (s *series) bytes() int64 { return int64(cap(s.runs))*4*8 + int64(len(s.pages))*pageSize*8 }
