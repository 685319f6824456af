package access

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// DeniedRequest is an authorization request that the ACLs denied.
type DeniedRequest struct {
	Request
	// Clusterwide is true if permission for the same operation on the cluster resource would also have authorized
	// the request.
	Clusterwide bool
	Listener    string // the listener that the client connected to
}

// Refusal is a denied request together with its count and the times of its first and last occurrence.
type Refusal struct {
	DeniedRequest
	Count       int64
	First, Last time.Time
	Software    string // Software is the client software that the most recent requester reported.
	// Verdict is left for the caller of Refusals to fill in, with the verdict of the current ACLs.
	Verdict Verdict
}

// These limits on the entries and bytes of an Observed log are sized for about a hundred clients with about a
// hundred topics each.
const (
	refusalsMax = 10_000
	bytesMax    = 4 << 20
)

// Observed is a bounded log of the requests that ACLs would have denied while security.mode is observe. It is not
// safe for concurrent use.
type Observed struct {
	since time.Time
	by    map[DeniedRequest]*Refusal
	// groups holds one copy of each list of groups, which the entries share.
	groups map[UserGroups]UserGroups
	bytes  int
	lost   int64
}

// NewObserved returns an empty log of denied requests whose observation period starts at `since`.
func NewObserved(since time.Time) *Observed {
	return &Observed{since: since, by: map[DeniedRequest]*Refusal{}, groups: map[UserGroups]UserGroups{}}
}

// Since returns the start of the observation period.
func (l *Observed) Since() time.Time { return l.since }

// Lost returns the number of denied requests that were not recorded because the log was full.
func (l *Observed) Lost() int64 { return l.lost }

// Add records one occurrence of a denied request. The resource name of a new entry is copied, so that the log does
// not keep the caller's buffer alive.
func (l *Observed) Add(a DeniedRequest, software string, now time.Time) {
	r := l.by[a]
	if r == nil {
		size := len(a.Principal) + len(a.Host) + len(a.Name) + len(a.Listener)
		if shared, known := l.groups[a.Groups]; known {
			a.Groups = shared
		} else {
			size += len(a.Groups)
		}
		if len(l.by) >= refusalsMax || l.bytes+size > bytesMax {
			l.lost++
			return
		}
		l.bytes += size
		l.groups[a.Groups] = a.Groups
		a.Name = strings.Clone(a.Name)
		r = &Refusal{DeniedRequest: a, First: now}
		l.by[a] = r
	}
	r.Count++
	r.Last, r.Software = now, software
}

// Refusals returns the recorded denials, sorted by principal, host, resource and operation.
func (l *Observed) Refusals() []Refusal {
	list := make([]Refusal, 0, len(l.by))
	for _, r := range l.by {
		list = append(list, *r)
	}
	slices.SortFunc(list, func(a, b Refusal) int {
		return cmp.Or(strings.Compare(string(a.Principal), string(b.Principal)), strings.Compare(a.Host, b.Host),
			cmp.Compare(a.Resource, b.Resource), strings.Compare(a.Name, b.Name), cmp.Compare(a.Operation, b.Operation),
			strings.Compare(a.Listener, b.Listener), cmp.Compare(a.Groups, b.Groups))
	})
	return list
}
