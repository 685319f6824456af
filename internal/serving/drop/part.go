package drop

import (
	"cmp"
	"slices"
	"time"
)

// Part is one broker's contribution to a Report.
type Part struct {
	Entries        []Entry        `json:"entries,omitempty"`
	PendingRetries []PendingRetry `json:"doubts,omitempty"`
	Activities     []Activity     `json:"activities,omitempty"`
	Gap            time.Time      `json:"gap,omitzero"`     // If set, evidence from before this time may be missing.
	Crowded        bool           `json:"crowded,omitzero"` // True if some producers are missing from Activities for lack of room.
	Omitted        int            `json:"omitted,omitzero"` // The number of entries and pending retries that Limit has removed.
	// Since is the broker's start, from which Activities count. Brokers of release 0.8 leave it out.
	Since time.Time `json:"since,omitzero"`
	// Unsaved is the reason why the broker cannot write its evidence file, or "" if it can.
	Unsaved      string `json:"unsaved,omitzero"`
	TelemetryOff bool   `json:"telemetry_off,omitzero"`
	// MissingTopics and Throttled are kept in memory only, and end by themselves.
	MissingTopics []MissingTopic `json:"missing_topics,omitempty"`
	Throttled     []Throttling   `json:"throttled,omitempty"`
	// AcceptedMissing has the clients whose requests for a missing topic an operator has accepted. It is not saved either.
	AcceptedMissing []Writer `json:"accepted_missing,omitempty"`
}

// Limit shortens each list to at most `rows` rows. It selects round-robin by user, and takes each user's most
// important rows first.
func (p Part) Limit(rows int) Part {
	p.Omitted += max(0, len(p.Entries)-rows) + max(0, len(p.PendingRetries)-rows)
	p.Crowded = p.Crowded || len(p.Activities) > rows
	p.Entries = selectFairly(p.Entries, rows, Entry.owner, func(x, y Entry) int { return worstFirst(x.Evidence, y.Evidence) })
	p.PendingRetries = selectFairly(p.PendingRetries, rows, PendingRetry.owner, func(x, y PendingRetry) int {
		return cmp.Or(trueFirst(x.TimedOut, y.TimedOut), worstFirst(x.Evidence, y.Evidence))
	})
	p.Activities = selectFairly(p.Activities, rows, Activity.owner, func(x, y Activity) int { return y.LastSeen.Compare(x.LastSeen) })
	p.MissingTopics = selectFairly(p.MissingTopics, rows, MissingTopic.owner,
		func(x, y MissingTopic) int { return x.First.Compare(y.First) })
	p.AcceptedMissing = p.AcceptedMissing[:min(len(p.AcceptedMissing), rows)]
	p.Throttled = selectFairly(p.Throttled, rows, Throttling.owner, Throttling.longestFirst)
	return p
}

func (e Entry) owner() Owner    { return OwnerOf(e.Writer, e.Client) }
func (a Activity) owner() Owner { return OwnerOf(a.Writer, a.Client) }

func worstFirst(x, y Evidence) int {
	return cmp.Or(trueFirst(x.Authorized, y.Authorized), trueFirst(y.InTransaction, x.InTransaction),
		slices.Index(Kinds(), x.Kind)-slices.Index(Kinds(), y.Kind), cmp.Compare(y.Records, x.Records), cmp.Compare(x.Code, y.Code))
}

func selectFairly[T any](all []T, most int, ownerOf func(T) Owner, compare func(x, y T) int) []T {
	if len(all) <= most {
		return all
	}
	slices.SortFunc(all, compare)
	var turns [][]T
	had := map[Owner]int{}
	for _, x := range all {
		turn := had[ownerOf(x)]
		had[ownerOf(x)]++
		if turn == len(turns) {
			turns = append(turns, nil)
		}
		turns[turn] = append(turns[turn], x)
	}
	return slices.Concat(turns...)[:most]
}

// Totals sums the producer errors by topic, user, kind and authorization, for metrics. It returns up to `rows` such
// rows, plus one catch-all row without topic and user for each kind and authorization. If isTopic returns false for
// a topic name, the errors are counted under the empty name, because clients can send arbitrary names. Errors in
// transactions are left out, because any total above zero fires an alert.
func (p Part) Totals(rows int, isTopic func(name string) bool) []Entry {
	all := slices.DeleteFunc(slices.Clone(p.Entries), func(e Entry) bool { return e.InTransaction })
	for _, d := range p.PendingRetries {
		if d.TimedOut {
			all = append(all, d.Entry)
		}
	}
	sums := map[entryKey]int64{}
	for _, e := range all {
		key := entryKey{Writer{User: e.User}, Cause{Kind: e.Kind, Authorized: e.Authorized}}
		if isTopic(e.Topic) {
			key.Topic = e.Topic
		}
		sums[key] = Sum(sums[key], e.Records)
	}
	all = all[:0]
	for key, records := range sums {
		if key.Writer != (Writer{}) {
			all = append(all, Entry{Writer: key.Writer, Evidence: Evidence{Cause: key.Cause, Records: records}})
		}
	}
	all = selectFairly(all, rows, Entry.owner,
		func(x, y Entry) int { return cmp.Or(worstFirst(x.Evidence, y.Evidence), x.compare(y.Writer)) })
	for _, e := range all {
		delete(sums, entryKey{e.Writer, e.Cause})
	}
	rest := map[Cause]int64{}
	for key, records := range sums {
		rest[key.Cause] = Sum(rest[key.Cause], records)
	}
	for _, kind := range Kinds() {
		for _, c := range []Cause{{Kind: kind, Authorized: true}, {Kind: kind}} {
			all = append(all, Entry{Evidence: Evidence{Cause: c, Records: rest[c]}})
		}
	}
	return all
}
