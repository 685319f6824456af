package access

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// Asked is a question that the rules answered with no.
type Asked struct {
	Question
	// Clusterwide: the same operation on the cluster would have been as good.
	Clusterwide bool
	Listener    string // that the client came in through
}

// Refusal is an Asked with how often and when it came.
type Refusal struct {
	Asked
	Count       int64
	First, Last time.Time
	Software    string // what the client of the last one said it is
}

// The bounds: some hundred clients with some hundred topics each.
const (
	refusalsMax = 10_000
	bytesMax    = 4 << 20
)

// Observed keeps refusals. It is not safe for concurrent use.
type Observed struct {
	since time.Time
	by    map[Asked]*Refusal
	bytes int
	lost  int64
}

// NewObserved returns the log of somebody who begins to watch.
func NewObserved(since time.Time) *Observed { return &Observed{since: since, by: map[Asked]*Refusal{}} }

// Since is when the watch began.
func (l *Observed) Since() time.Time { return l.since }

// Lost is how many refusals did not fit.
func (l *Observed) Lost() int64 { return l.lost }

// Add notes a refusal. Texts that are kept are copied.
func (l *Observed) Add(a Asked, software string, now time.Time) {
	r := l.by[a]
	if r == nil {
		size := len(a.Principal) + len(a.Host) + len(a.Name) + len(a.Listener)
		if len(l.by) >= refusalsMax || l.bytes+size > bytesMax {
			l.lost++
			return
		}
		l.bytes += size
		a.Name = strings.Clone(a.Name)
		r = &Refusal{Asked: a, First: now}
		l.by[a] = r
	}
	r.Count++
	r.Last, r.Software = now, software
}

// Refusals lists what was noted, by who asked and for what.
func (l *Observed) Refusals() []Refusal {
	list := make([]Refusal, 0, len(l.by))
	for _, r := range l.by {
		list = append(list, *r)
	}
	slices.SortFunc(list, func(a, b Refusal) int {
		return cmp.Or(strings.Compare(string(a.Principal), string(b.Principal)), strings.Compare(a.Host, b.Host),
			cmp.Compare(a.Resource, b.Resource), strings.Compare(a.Name, b.Name), cmp.Compare(a.Operation, b.Operation),
			strings.Compare(a.Listener, b.Listener))
	})
	return list
}
