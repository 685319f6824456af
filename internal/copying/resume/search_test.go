package resume_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/copying/resume"
	"holdfast/internal/protocol/kafka"
)

// The search tries every history of up to historyMax events, for one group and one topic with up to two partitions.
const historyMax, recordsMax = 7, 3

// log is a partition in one cluster. Each record is a letter that no other record of the history has.
type log struct {
	records string       // from offset 0 on, including the deleted ones
	start   kafka.Offset // the log start offset
	offset  kafka.Offset // the group's committed offset
}

func (l log) end() kafka.Offset { return kafka.Offset(len(l.records)) }

// position returns where a consumer with auto.offset.reset=latest begins.
func (l log) position() kafka.Offset {
	if l.offset < l.start || l.offset > l.end() {
		return l.end()
	}
	return l.offset
}

type site struct {
	logs       [2]log
	partitions int
}

// world is the state after a history. The origin and the destination stand for both directions: a source and its mirror, a
// deleted mirror and its source, a restore point and today's topic, or this cluster and the source of a failback.
type world struct {
	origin, destination site
	written             int
	read                uint8 // has a bit for each record that the group has read, or has missed because it was deleted first
}

// way is a manner of copying the group's offsets.
type way struct {
	name                string
	mayLower, isStandby bool
}

var ways = []way{{"migrate", false, false}, {"set", true, false}, {"sync", true, true}}

// rule is what the search checks: the product's functions, or a mutant of them.
type rule struct {
	decide      func(resume.Facts) resume.Step
	withMissing func([]mirrorsource.Commit, func(string) int) []mirrorsource.Commit
}

// sharedBelow returns what a comparison proves. It needs an equal record that both logs still have.
func sharedBelow(a, b log) (n kafka.Offset) {
	for n < min(a.end(), b.end()) && a.records[n] == b.records[n] {
		n++
	}
	if n <= max(a.start, b.start) {
		return 0
	}
	return n
}

// copyOffsets copies the group's offsets as the callers of Decide do. It returns a fault that it has seen, or "".
func (r rule) copyOffsets(w *world, how way) string {
	var commits []mirrorsource.Commit
	for p, l := range w.origin.logs[:w.origin.partitions] {
		if l.offset != none {
			commits = append(commits, mirrorsource.Commit{Partition: kafka.PartitionIndex(p), Offset: l.offset})
		}
	}
	for _, c := range r.withMissing(commits, func(string) int { return w.destination.partitions }) {
		from, to := w.origin.logs[c.Partition], &w.destination.logs[c.Partition]
		f := resume.Facts{Offset: c.Offset, Current: to.offset, Start: to.start, End: to.end(), SharedBelow: sharedBelow(from, *to),
			MayLower: how.mayLower, IsStandby: how.isStandby}
		if int(c.Partition) >= w.destination.partitions {
			f.End = none
		}
		step := r.decide(f)
		if step.Action == resume.Commit {
			to.offset = step.To
		}
		switch {
		case f.Current >= f.Start && to.offset < f.Current && (f.Offset == none || !f.MayLower):
			return fmt.Sprintf("%+v lowers the offset to %d", f, to.offset)
		case f.Offset != none && to.offset != f.Offset && to.offset != f.Current && step.Why == "":
			return fmt.Sprintf("%+v gives offset %d without a reason", f, to.offset)
		case f.Start <= f.Offset && f.Offset <= min(f.End, f.SharedBelow) && to.offset < f.Offset:
			return fmt.Sprintf("%+v repeats records from offset %d on without need", f, to.offset)
		}
	}
	return ""
}

// promote does what a forced promotion does, which knows nothing of the origin.
func (r rule) promote(w *world) {
	var commits []mirrorsource.Commit
	for p, l := range w.destination.logs[:w.destination.partitions] {
		if l.offset != none {
			commits = append(commits, mirrorsource.Commit{Partition: kafka.PartitionIndex(p), Offset: l.offset})
		}
	}
	for _, c := range r.withMissing(commits, func(string) int { return w.destination.partitions }) {
		l := &w.destination.logs[c.Partition]
		if step := r.decide(resume.Facts{Offset: none, Current: c.Offset, Start: l.start, End: l.end()}); step.Action == resume.Commit {
			l.offset = step.To
		}
	}
}

// skipped returns a record at the destination that the group has not read and would not get there, or "".
func (w world) skipped() string {
	for p, l := range w.destination.logs[:w.destination.partitions] {
		for offset := l.start; offset < l.position(); offset++ {
			if record := l.records[offset]; w.read&(1<<(record-'a')) == 0 {
				return fmt.Sprintf("the group skips record %c at offset %d of partition %d", record, offset, p)
			}
		}
	}
	return ""
}

// check lets the group change clusters now, in each way. It returns the first fault, or "".
func (r rule) check(w world) string {
	if !slices.ContainsFunc(w.origin.logs[:w.origin.partitions], func(l log) bool { return l.offset != none }) {
		return "" // Nothing shows that the group reads the topic.
	}
	for _, how := range ways {
		after := w
		fault := r.copyOffsets(&after, how)
		if how.isStandby {
			r.promote(&after)
		}
		if fault == "" {
			fault = after.skipped()
		}
		if fault != "" {
			return how.name + ": " + fault
		}
	}
	return ""
}

// event changes a world. An event that is not possible leaves it as it is.
type event struct {
	name  string
	apply func(*world)
}

func (r rule) events() (all []event) {
	for name, of := range map[string]func(*world) *site{"origin": func(w *world) *site { return &w.origin },
		"destination": func(w *world) *site { return &w.destination }} {
		all = append(all, event{"grow " + name, func(w *world) { of(w).partitions = 2 }})
		for p := range 2 {
			for what, change := range logEvents {
				all = append(all, event{fmt.Sprintf("%s %s-%d", what, name, p), func(w *world) {
					if s := of(w); p < s.partitions {
						change(w, &s.logs[p])
					}
				}})
			}
		}
	}
	for _, how := range ways {
		all = append(all, event{how.name, func(w *world) { r.copyOffsets(w, how) }})
	}
	all = append(all, event{"copy records", copyRecords}, event{"recreate origin", func(w *world) {
		w.origin = site{logs: [2]log{{offset: 0}, {offset: none}}, partitions: 1} // The group's offset there is the implied 0.
	}})
	slices.SortFunc(all, func(a, b event) int { return strings.Compare(a.name, b.name) })
	return all
}

var logEvents = map[string]func(*world, *log){
	"write": func(w *world, l *log) {
		if w.written < recordsMax {
			l.records += string(rune('a' + w.written))
			w.written++
		}
	},
	"read": func(w *world, l *log) {
		if at := max(l.offset, l.start); at < l.end() {
			for _, record := range l.records[max(l.offset, 0) : at+1] {
				w.read |= 1 << (record - 'a')
			}
			l.offset = at + 1
		}
	},
	"trim": func(_ *world, l *log) { l.start = min(l.start+1, l.end()) },
	// The cluster's coordinator lowers its own group's offset to the truncated log.
	"rewind": func(_ *world, l *log) {
		if l.start < l.end() {
			l.records = l.records[:l.end()-1]
			l.offset = min(l.offset, l.end())
		}
	},
}

// copyRecords lets the destination catch up in the partitions in which it has not diverged.
func copyRecords(w *world) {
	w.destination.partitions = max(w.destination.partitions, w.origin.partitions)
	for p, from := range w.origin.logs[:w.origin.partitions] {
		if to := &w.destination.logs[p]; strings.HasPrefix(from.records, to.records) {
			if to.end() < from.start {
				to.start = from.start
			}
			to.records = from.records
		}
	}
}

// search returns the number of worlds that it has checked, and the shortest history with a fault.
func (r rule) search() (worlds int, fault string) {
	empty := site{logs: [2]log{{offset: none}, {offset: none}}, partitions: 1}
	first := world{origin: empty, destination: empty}
	type arrival struct {
		from  *world
		event string
	}
	seen, level, events := map[world]arrival{first: {}}, []world{first}, r.events()
	for range historyMax {
		var next []world
		for i := range level {
			for _, e := range events {
				w := level[i]
				e.apply(&w)
				if _, isSeen := seen[w]; isSeen {
					continue
				}
				seen[w] = arrival{&level[i], e.name}
				next = append(next, w)
				fault = r.check(w)
				if fault != "" {
					for at := seen[w]; at.from != nil; at = seen[*at.from] {
						fault = at.event + ", " + fault
					}
					return len(seen), fault
				}
			}
		}
		level = next
	}
	return len(seen), ""
}

func TestSearch_NoGroupSkipsARecord(t *testing.T) {
	worlds, fault := rule{resume.Decide, resume.WithMissing}.search()
	if fault != "" || worlds < 10_000 {
		t.Errorf("after %d worlds, the search found %q; want at least 10,000 worlds, and no fault", worlds, fault)
	}
	t.Logf("%d worlds", worlds)
}

func TestSearch_RefutesMutants(t *testing.T) {
	with := func(change func(*resume.Facts)) rule {
		return rule{func(f resume.Facts) resume.Step { change(&f); return resume.Decide(f) }, resume.WithMissing}
	}
	for name, c := range map[string]struct {
		rule
		want string
	}{
		"it does not begin at the log start":      {with(func(f *resume.Facts) { f.Start = 0 }), "skips"},
		"it ignores where the logs have diverged": {with(func(f *resume.Facts) { f.SharedBelow = resume.Unbounded }), "skips"},
		"it always begins at the log start":       {with(func(f *resume.Facts) { f.SharedBelow = 0 }), "repeats"},
		"a missing offset overwrites an existing one": {with(func(f *resume.Facts) {
			if f.Offset == none {
				f.Current = none
			}
		}), "lowers"},
		"it asks only about the origin's commits": {rule{resume.Decide,
			func(commits []mirrorsource.Commit, _ func(string) int) []mirrorsource.Commit { return commits }}, "skips"},
	} {
		_, fault := c.search()
		if !strings.Contains(fault, c.want) {
			t.Errorf("%s: the search found %q, want a history in which the rule %s", name, fault, c.want)
		}
		t.Logf("%s: %s", name, fault)
	}
}
